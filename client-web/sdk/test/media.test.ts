/** What the client finds out about pictures and videos for encrypted rooms, and what it removes from them. */
import { rgbaToThumbHash } from "thumbhash";
import { describe, expect, test } from "vitest";
import { sunrise } from "../../demo/pictures.js";
import { cleanMovie } from "../src/encryption/movie.js";
import { thumbHash } from "../src/encryption/thumbhash.js";
import { pictureHeader } from "../src/files/pictureheader.js";

type Piece = string | number[] | Buffer;
const joined = (...pieces: Piece[]): Buffer =>
  Buffer.concat(pieces.map((piece) => (typeof piece === "string" ? Buffer.from(piece, "latin1") : Buffer.from(piece))));
const blobOf = (bytes: Buffer): Blob => new Blob([new Uint8Array(bytes)]);

test.each([
  [100, 38, false],
  [20, 100, false],
  [64, 64, true],
  [40, 9, true],
])("the ThumbHash of %i × %i pixels is that of the reference encoder", (width, height, isTransparent) => {
  const data = Uint8ClampedArray.from({ length: 4 * width * height }, (_, at) => {
    const [channel, x, y] = [at % 4, (at >> 2) % width, Math.floor(at / 4 / width)];
    return channel === 3 && !isTransparent ? 255 : 128 + 120 * Math.sin(channel + x / (9 + channel) + (y * y) / 700);
  });
  expect(thumbHash({ width, height, data })).toEqual(rgbaToThumbHash(width, height, data));
});

describe("the header of a picture", () => {
  const frame = [0xff, 0xc2, 0, 11, 8, 0, 200, 1, 44];
  const exif = (orientation: number) =>
    joined([0xff, 0xe1, 0, 30], "Exif\0\0II*\0", [8, 0, 0, 0, 1, 0, 0x12, 1, 3, 0, 1, 0, 0, 0, orientation, 0, 0, 0]);
  const webp = (kind: string, bytes: number[]) => joined("RIFF\n\0\0\0WEBP", kind, "\0\0\0\0", bytes);

  test.each([
    ["image/png", 900, 340, sunrise()],
    ["image/gif", 300, 200, joined("GIF89a", [44, 1, 200, 0])],
    ["image/jpeg", 300, 200, joined([0xff, 0xd8], exif(3), [0xff, 0xc4, 0, 2], frame)],
    ["image/jpeg", 200, 300, joined([0xff, 0xd8], exif(6), frame)],
    ["image/webp", 300, 200, webp("VP8X", [0, 0, 0, 0, 43, 1, 0, 199, 0, 0])],
    ["image/webp", 300, 200, webp("VP8 ", [0, 0, 0, 0x9d, 1, 0x2a, 44, 1, 200, 0])],
    ["image/webp", 300, 200, webp("VP8L", [0x2f, 43, 0xc1, 49, 0])],
  ])("says %s of %i × %i pixels", async (type, width, height, bytes) => {
    expect(await pictureHeader(blobOf(bytes))).toEqual({ type, width, height });
  });

  test("is missing if the file is cut, empty, or something else", async () => {
    for (const bytes of [joined([0xff, 0xd8], exif(1)), joined("GIF89a"), joined(), joined("<svg/>")])
      expect(await pictureHeader(blobOf(bytes))).toBeNull();
  });
});

describe("a video", () => {
  const words = (...values: number[]): number[] => values.flatMap((value) => [24, 16, 8, 0].map((shift) => (value >>> shift) & 255));
  const box = (type: string, ...pieces: Piece[]) => joined(words(8 + joined(...pieces).length), type, ...pieces);
  const track = (handler: string, tables: Buffer[], ...more: Buffer[]) =>
    box("trak", ...more, box("mdia", box("hdlr", words(0, 0), handler), box("minf", box("stbl", ...tables))));
  const quarterTurn = words(0, 1 << 16, 0, -1 << 16, 0, 0, 0, 0, 1 << 30);
  const movie = (brand: string) =>
    joined(
      box("ftyp", brand),
      box("mdat", "framesGPS 1GPS 22sounds"),
      box("uuid", "GPS in XMP"),
      box(
        "moov",
        box("mvhd", words(0), "DATEDATE", words(600, 1_500)),
        track(
          "vide",
          [],
          box("tkhd", words(0), "DATEDATE", words(1, 0, 0, 0, 0, 0, 0), quarterTurn, words(1_920 << 16, 1_080 << 16)),
          box("meta", "GPS of the track"),
        ),
        track("meta", [box("stsc", words(0, 1, 1, 2, 1)), box("stsz", words(0, 0, 2, 5, 6)), box("stco", words(0, 1, 26))]),
        box("udta", "GPS of the movie"),
      ),
    );

  test("loses its location and dates, and keeps its pictures and sound in their places", async () => {
    const { content, ...details } = (await cleanMovie(blobOf(movie("isom"))))!;
    const cleaned = Buffer.from(await content.arrayBuffer()).toString("latin1");
    expect(details).toEqual({ width: 1_080, height: 1_920, duration_ms: 2_500 });
    expect(cleaned).not.toMatch(/GPS|DATE/);
    expect([cleaned.length, cleaned.slice(20, 43), cleaned.match(/free|vide/g)]).toEqual([
      movie("isom").length,
      `frames${"\0".repeat(11)}sounds`,
      ["free", "free", "vide", "free", "free"],
    ]);
  });

  test("is told from a photo with the same structure, and from a file that ends too early", async () => {
    for (const bytes of [movie("heic"), movie("isom").subarray(0, -1), joined()]) expect(await cleanMovie(blobOf(bytes))).toBeNull();
  });
});
