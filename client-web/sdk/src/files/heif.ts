/**
 * Finds the metadata of HEIC and AVIF photos (ISO/IEC 23008-12), and overwrites it. Such a file consists of items: the box `iinf` has their
 * types, and `iloc` their positions. Rotation and colours are properties of the picture's item, so they stay.
 */

/** `body` and `end` are positions in the file. */
interface Box {
  type: string;
  body: number;
  end: number;
}

/** The offset of the TIFF header, that header, and a directory without entries. */
const EMPTY_EXIF = "\0\0\0\0MM\0*\0\0\0\x08";
const EMPTY_XMP = '<x:xmpmeta xmlns:x="adobe:ns:meta/"/>';
/** XMP without these words stays, because it may describe the brightness of an HDR photo. */
const PLACE = /gps|latitude|location|:city|:country/i;
/** Any other box may hold a video with a location of its own. */
const KNOWN_BOXES = ["ftyp", "meta", "mdat", "free"];

const latin1 = (bytes: Uint8Array): string => new TextDecoder("latin1").decode(bytes);

/** Reads a box from its beginning. Throws at its end. */
class Reader {
  #at: number;

  constructor(
    private readonly file: Uint8Array,
    private readonly box: Box,
  ) {
    this.#at = box.body;
  }

  bytes(length: number): Uint8Array {
    if (length < 0 || this.#at + length > this.box.end) throw new RangeError(`the box ${this.box.type} is too short`);
    return this.file.subarray(this.#at, (this.#at += length));
  }

  number(length: number): number {
    return this.bytes(length).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  /** Also skips the flags. */
  version(): number {
    return this.bytes(4)[0]!;
  }

  *boxes(): Generator<Box> {
    while (this.#at < this.box.end) {
      const [start, size, type] = [this.#at, this.number(4), latin1(this.bytes(4))];
      const end = size ? start + (size === 1 ? this.number(8) : size) : this.box.end;
      const body = this.#at;
      this.bytes(end - body);
      yield { type, body, end };
    }
  }
}

/** Changes `file` in place. Returns whether all of it was understood; otherwise it may still have a location. */
export function eraseMetadata(file: Uint8Array): boolean {
  const whole = { type: "file", body: 0, end: file.length };
  let isUnderstood = true;
  try {
    for (const box of new Reader(file, whole).boxes()) {
      if (box.type === "meta") eraseItems(file, box, whole);
      isUnderstood &&= KNOWN_BOXES.includes(box.type);
    }
    return isUnderstood;
  } catch {
    return false;
  }
}

function eraseItems(file: Uint8Array, meta: Box, whole: Box): void {
  const children = [...new Reader(file, { ...meta, body: meta.body + 4 }).boxes()];
  const open = (wanted: string): Reader => {
    const box = children.find(({ type }) => type === wanted);
    if (!box) throw new RangeError(`the box ${wanted} is missing`);
    return new Reader(file, box);
  };
  const types = itemTypes(file, open("iinf"));
  for (const { id, method, offset, length, isWhole } of extents(open("iloc"))) {
    const type = types.get(id);
    if (type !== "Exif" && type !== "mime") continue;
    if (method > 1 || !length || !isWhole) throw new RangeError("the item is stored in an unusual way");
    const item = (method ? open("idat") : new Reader(file, whole)).bytes(offset + length).subarray(offset);
    if (type === "Exif") new TextEncoder().encodeInto(EMPTY_EXIF, item.fill(0));
    else if (!/xmpmeta|rdf:RDF/.test(latin1(item))) throw new RangeError("the item is no XMP");
    else if (PLACE.test(latin1(item))) new TextEncoder().encodeInto(EMPTY_XMP, item.fill(0x20));
  }
}

function itemTypes(file: Uint8Array, iinf: Reader): Map<number, string> {
  // The number of entries.
  iinf.bytes(iinf.version() ? 4 : 2);
  return new Map(
    [...iinf.boxes()].map((box) => {
      const entry = new Reader(file, box);
      const version = entry.version();
      if (version < 2) throw new RangeError("the item has no type");
      // Two bytes about protection precede the type.
      return [entry.number(version > 2 ? 4 : 2), latin1(entry.bytes(6).subarray(2))];
    }),
  );
}

/** The pieces of all items. With the `method` 0, the offset is in the file; with 1, in the box `idat`. */
function* extents(iloc: Reader): Generator<{ id: number; method: number; offset: number; length: number; isWhole: boolean }> {
  const [version, sizes] = [iloc.version(), iloc.number(2)];
  const [offsetBytes, lengthBytes, baseBytes, indexBytes] = [sizes >> 12, (sizes >> 8) & 15, (sizes >> 4) & 15, version ? sizes & 15 : 0];
  if (!lengthBytes) throw new RangeError("the items have no lengths");
  const idBytes = version < 2 ? 2 : 4;
  for (let left = iloc.number(idBytes); left > 0; left--) {
    const [id, method, otherFile, base, count] = [
      iloc.number(idBytes),
      version ? iloc.number(2) & 15 : 0,
      iloc.number(2),
      iloc.number(baseBytes),
      iloc.number(2),
    ];
    for (let piece = 0; piece < count; piece++) {
      iloc.bytes(indexBytes);
      yield { id, method, offset: base + iloc.number(offsetBytes), length: iloc.number(lengthBytes), isWhole: count === 1 && !otherFile };
    }
  }
}
