/** Draws the demo's pictures as PNG files. */
import { deflateSync } from "node:zlib";

/** Red, green and blue, each from 0 to 255. */
type Colour = readonly number[];

const clamp = (value: number): number => Math.min(1, Math.max(0, value));
const mix = (under: Colour, over: Colour, share: number): Colour => under.map((value, at) => value + (over[at]! - value) * clamp(share));

function crc32(bytes: Buffer): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}

const word = (value: number): Buffer => Buffer.from([value >>> 24, value >>> 16, value >>> 8, value]);

function chunk(kind: string, content: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(kind), content]);
  return Buffer.concat([word(content.length), body, word(crc32(body))]);
}

function png(width: number, height: number, colourAt: (x: number, y: number) => Colour): Buffer {
  // Each row begins with the number of its filter: 0, for none.
  const stride = 1 + width * 3;
  const rows = Buffer.alloc(stride * height);
  for (let y = 0; y < height; y++) for (let x = 0; x < width; x++) rows.set(colourAt(x, y), y * stride + 1 + x * 3);
  // 8 bits for each of red, green and blue.
  const header = Buffer.concat([word(width), word(height), Buffer.from([8, 2, 0, 0, 0])]);
  return Buffer.concat([
    Buffer.from("\x89PNG\r\n\x1a\n", "latin1"),
    chunk("IHDR", header),
    chunk("IDAT", deflateSync(rows)),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

/** Two white peaks on green. */
export const logo = (): Buffer =>
  png(256, 256, (x, y) => {
    const peak = (top: number, middle: number) => Math.min((y - top - 1.6 * Math.abs(x - middle)) / 2, 190 - y);
    const ground = mix([22, 138, 122], [12, 92, 88], y / 256);
    return mix(mix(ground, [150, 220, 205], peak(102, 168)), [255, 255, 255], peak(62, 110));
  });

const RIDGES: Colour[] = [
  [196, 140, 160],
  [132, 106, 152],
  [78, 78, 126],
  [36, 48, 84],
];

/** Mountain ridges at sunrise. */
export const sunrise = (): Buffer =>
  png(900, 340, (x, y) => {
    const fromSun = Math.hypot(x - 620, y - 125);
    const sky = mix(mix([112, 140, 200], [255, 196, 150], y / 180), [255, 226, 176], 0.8 - fromSun / 260);
    return RIDGES.reduce(
      (behind, colour, at) => {
        const height =
          150 + at * 44 + 26 * Math.sin(x / 120 + at * 2.1) + 20 * Math.abs(Math.sin(x / 83 + at * 4)) + 4 * Math.sin(x / 19 + at);
        return mix(behind, mix(colour, [255, 205, 175], (y - height) / 420), y - height);
      },
      mix(sky, [255, 246, 220], 44 - fromSun),
    );
  });
