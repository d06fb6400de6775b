/**
 * Removes the location and other metadata from MP4 and QuickTime files, as the server does in other rooms. The metadata is overwritten
 * with zeros, so everything else keeps its position. Cameras also record their position in a track, so only picture and sound tracks stay.
 */
import type { FileInfo } from "../files/fileinfo.js";

export type Movie = Pick<FileInfo, "width" | "height" | "duration_ms"> & { content: Blob };

/** Positions in the file. */
interface Box {
  type: string;
  start: number;
  body: number;
  end: number;
}

/** Bytes that become zeros, or the `label`. */
type Patch = [start: number, end: number, label?: string];

/** Photos can have the same structure, and need boxes that are erased here. */
const MOVIE_BRANDS = /^(iso[m2-9]|mp4[12v]|avc1|dash|mmp4|MSNV|M4[AV] |qt {2})$/;
const KEPT_IN_FILE = ["ftyp", "styp", "moov", "moof", "mfra", "mdat", "sidx", "ssix", "pdin"];
const KEPT_IN_MOVIE = ["mvhd", "trak", "mvex"];
const ERASED_IN_TRACK = ["udta", "meta", "uuid", "tref"];
/** The boxes of a track that contain the others, from the outside in. */
const CONTAINERS = ["mdia", "minf", "stbl"];
/** A file has about five boxes, or two for each fragment. */
const MOST_BOXES = 256;
/** The tables of a video of several hours have a few MiB. */
const MOST_TABLE_BYTES = 32 * 1024 * 1024;
const LONG_HEADER_BYTES = 16;

/** Some bytes of the file, which are read by their positions in the file. Numbers outside are 0. */
class Excerpt {
  constructor(
    private readonly view: DataView,
    private readonly start: number,
  ) {}

  static async of(file: Blob, start: number, end: number): Promise<Excerpt> {
    return new Excerpt(new DataView(await file.slice(start, end).arrayBuffer()), start);
  }

  word(at: number): number {
    return at - this.start + 4 <= this.view.byteLength ? this.view.getUint32(at - this.start) : 0;
  }

  long(at: number): number {
    return this.word(at) * 2 ** 32 + this.word(at + 4);
  }

  letters(at: number): string {
    return String.fromCharCode(...[24, 16, 8, 0].map((shift) => (this.word(at) >>> shift) & 255));
  }

  /** Null unless a box begins at `start` and ends by `limit`. */
  box(start: number, limit: number): Box | null {
    const size = this.word(start);
    const [body, end] = size === 1 ? [start + LONG_HEADER_BYTES, start + this.long(start + 8)] : [start + 8, size ? start + size : limit];
    return body <= end && end <= limit ? { type: this.letters(start + 4), start, body, end } : null;
  }

  children({ body, end }: Box): Box[] {
    const boxes: Box[] = [];
    for (let box = this.box(body, end); box; box = this.box(box.end, end)) boxes.push(box);
    return boxes;
  }

  /** Whether the times of a box have 64 bits. */
  isLong({ body }: Box): boolean {
    return this.word(body) >>> 24 === 1;
  }

  /** The positions of the rows of a table, whose length is at `offset` in its box. */
  rows(box: Box | undefined, offset: number, rowBytes: number): number[] {
    if (!box) return [];
    const first = box.body + offset + 4;
    return Array.from({ length: Math.min(this.word(first - 4), (box.end - first) / rowBytes) }, (_, row) => first + row * rowBytes);
  }
}

/** Null unless the file is a movie. Only its tables are read into memory. */
export async function cleanMovie(file: Blob): Promise<Movie | null> {
  const head = await Excerpt.of(file, 0, 12);
  if (head.letters(4) !== "ftyp" || !MOVIE_BRANDS.test(head.letters(8))) return null;
  const boxes = await boxesOf(file);
  const moov = boxes.find(({ type }) => type === "moov");
  if (!moov || moov.end - moov.start > MOST_TABLE_BYTES) return null;
  const tables = await Excerpt.of(file, moov.start, moov.end);
  const parts = tables.children(moov);
  const tracks = parts.filter(({ type }) => type === "trak").map((box) => new Track(tables, box));
  const header = parts.find(({ type }) => type === "mvhd");
  const patches = [
    ...boxes.filter(({ type }) => !KEPT_IN_FILE.includes(type)).flatMap(freed),
    ...parts.filter(({ type }) => !KEPT_IN_MOVIE.includes(type)).flatMap(freed),
    ...(header ? [dates(tables, header)] : []),
    ...tracks.flatMap((track) => track.patches()),
  ];
  return {
    content: patched(file, patches),
    ...tracks.find(({ handler }) => handler === "vide")?.size(),
    ...(header && duration(tables, header)),
  };
}

async function boxesOf(file: Blob): Promise<Box[]> {
  const boxes: Box[] = [];
  for (let at = 0; at < file.size && boxes.length < MOST_BOXES;) {
    const box = (await Excerpt.of(file, at, at + LONG_HEADER_BYTES)).box(at, file.size);
    if (!box) break;
    boxes.push(box);
    at = box.end;
  }
  return boxes;
}

/** Turns a box into one whose content means nothing. Its size stays, which may stand between its type and its body. */
const freed = ({ start, body, end }: Box): Patch[] => [
  [start + 4, start + 8, "free"],
  [body, end],
];

/** When a movie or track was created and changed. */
const dates = (tables: Excerpt, box: Box): Patch => [box.body + 4, Math.min(box.end, box.body + (tables.isLong(box) ? 20 : 12))];

function duration(tables: Excerpt, header: Box): Pick<Movie, "duration_ms"> {
  const { body } = header;
  const [perSecond, ticks] = tables.isLong(header)
    ? [tables.word(body + 20), tables.long(body + 24)]
    : [tables.word(body + 12), tables.word(body + 16)];
  const duration_ms = Math.round((1000 * ticks) / perSecond);
  // All ones mean that it is unknown.
  return duration_ms && Number.isSafeInteger(duration_ms) && ticks !== 2 ** 32 - 1 ? { duration_ms } : {};
}

class Track {
  readonly handler: string;
  /** The boxes of all levels, the outer ones first. */
  readonly #boxes: Box[];

  constructor(
    private readonly tables: Excerpt,
    private readonly box: Box,
  ) {
    this.#boxes = tables.children(box);
    for (const type of CONTAINERS) {
      const container = this.#find(type);
      if (container) this.#boxes = this.#boxes.concat(tables.children(container));
    }
    const handler = this.#find("hdlr");
    this.handler = handler ? tables.letters(handler.body + 8) : "";
  }

  patches(): Patch[] {
    if (this.handler !== "vide" && this.handler !== "soun") return [...freed(this.box), ...this.#samples()];
    return this.#boxes.flatMap((box) =>
      ERASED_IN_TRACK.includes(box.type) ? freed(box) : ["tkhd", "mdhd"].includes(box.type) ? [dates(this.tables, box)] : [],
    );
  }

  /** Upright, by the matrix of the track. */
  size(): Pick<Movie, "width" | "height"> {
    const header = this.#find("tkhd");
    if (!header) return {};
    const matrix = header.body + (this.tables.isLong(header) ? 52 : 40);
    const sides = [36, 40].map((offset) => this.tables.word(matrix + offset) >>> 16);
    const [width, height] = this.tables.word(matrix) === 0 && this.tables.word(matrix + 4) !== 0 ? sides.reverse() : sides;
    return width && height ? { width, height } : {};
  }

  #find(type: string): Box | undefined {
    return this.#boxes.find((box) => box.type === type);
  }

  /** Samples are stored in chunks. One table has the chunks' positions, one their numbers of samples, and one the samples' sizes. */
  #samples(): Patch[] {
    const { tables } = this;
    const starts = [
      ...tables.rows(this.#find("stco"), 4, 4).map((row) => tables.word(row)),
      ...tables.rows(this.#find("co64"), 4, 8).map((row) => tables.long(row)),
    ];
    const counts = new Map(tables.rows(this.#find("stsc"), 4, 12).map((row) => [tables.word(row), tables.word(row + 4)]));
    const sizeBox = this.#find("stsz");
    const commonSize = sizeBox ? tables.word(sizeBox.body + 4) : 0;
    const sizes = tables.rows(sizeBox, 8, 4).map((row) => tables.word(row));
    let [count, next] = [0, 0];
    return starts.map((start, index) => {
      count = counts.get(index + 1) ?? count;
      return [start, start + (commonSize * count || sizes.slice(next, (next += count)).reduce((sum, size) => sum + size, 0))];
    });
  }
}

function patched(file: Blob, patches: Patch[]): Blob {
  const pieces: BlobPart[] = [];
  let done = 0;
  for (const [start, end, label = ""] of patches.sort(([one], [other]) => one - other)) {
    const [from, to] = [Math.max(start, done), Math.min(end, file.size)];
    if (from >= to) continue;
    const zeros = new Uint8Array(to - from);
    if (from === start) new TextEncoder().encodeInto(label, zeros);
    pieces.push(file.slice(done, from), zeros);
    done = to;
  }
  return new Blob([...pieces, file.slice(done)]);
}
