/** Encodes a ThumbHash (https://evanw.github.io/thumbhash/): the lowest frequencies of a picture, in about 25 bytes. */

/** At most 100 pixels on each side. */
export type Pixels = Pick<ImageData, "width" | "height" | "data">;

interface Channel {
  mean: number;
  /** The largest absolute value of the other coefficients. */
  scale: number;
  /** These coefficients relative to the scale, from 0 to 15. */
  nibbles: number[];
}

export function thumbHash(pixels: Pixels): Uint8Array {
  const { width, height, data } = pixels;
  const plane = (offset: number): number[] => Array.from({ length: width * height }, (_, at) => data[4 * at + offset]! / 255);
  const alpha = plane(3);
  const coverage = sum(alpha);
  // What is transparent gets the average colour.
  const [red, green, blue] = [0, 1, 2].map(plane).map((values) => {
    const average = coverage && sum(values.map((value, at) => value * alpha[at]!)) / coverage;
    return values.map((value, at) => average * (1 - alpha[at]!) + value * alpha[at]!);
  }) as [number[], number[], number[]];
  const mixed = (mix: (r: number, g: number, b: number) => number): number[] => red.map((r, at) => mix(r, green[at]!, blue[at]!));

  const isTransparent = coverage < width * height;
  const frequencies = (side: number): number => Math.max(1, Math.round(((isTransparent ? 5 : 7) * side) / Math.max(width, height)));
  const light = transform(
    mixed((r, g, b) => (r + g + b) / 3),
    pixels,
    Math.max(3, frequencies(width)),
    Math.max(3, frequencies(height)),
  );
  const yellowBlue = transform(
    mixed((r, g, b) => (r + g) / 2 - b),
    pixels,
    3,
    3,
  );
  const redGreen = transform(
    mixed((r, g) => r - g),
    pixels,
    3,
    3,
  );
  const opacity = isTransparent ? [transform(alpha, pixels, 5, 5)] : [];

  return packed([
    [63 * light.mean, 6],
    [31.5 * (1 + yellowBlue.mean), 6],
    [31.5 * (1 + redGreen.mean), 6],
    [31 * light.scale, 5],
    [Number(isTransparent), 1],
    [frequencies(Math.min(width, height)), 3],
    [63 * yellowBlue.scale, 6],
    [63 * redGreen.scale, 6],
    [Number(width > height), 1],
    ...[
      ...opacity.flatMap(({ mean, scale }) => [15 * mean, 15 * scale]),
      ...[light, yellowBlue, redGreen, ...opacity].flatMap(({ nibbles }) => nibbles),
    ].map((nibble): Field => [nibble, 4]),
  ]);
}

const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);

/** The discrete cosine transform, for the triangle of frequencies below `across` and `down`. */
function transform(values: number[], { width, height }: Pixels, across: number, down: number): Channel {
  const wave = (frequency: number, length: number): number[] =>
    Array.from({ length }, (_, at) => Math.cos((Math.PI * frequency * (at + 0.5)) / length));
  const coefficients: number[] = [];
  for (let y = 0; y < down; y++) {
    for (let x = 0; x * down < across * (down - y); x++) {
      const [horizontal, vertical] = [wave(x, width), wave(y, height)];
      coefficients.push(
        sum(values.map((value, at) => value * horizontal[at % width]! * vertical[Math.floor(at / width)]!)) / values.length,
      );
    }
  }
  const [mean = 0, ...others] = coefficients;
  const scale = Math.max(...others.map(Math.abs));
  return { mean, scale, nibbles: others.map((value) => scale && 7.5 * (1 + value / scale)) };
}

type Field = [value: number, bits: number];

/** Rounds the values, and writes them from the lowest bit on. */
function packed(fields: Field[]): Uint8Array {
  const bits = fields.flatMap(([value, length]) => Array.from({ length }, (_, at) => (Math.round(value) >> at) & 1));
  return Uint8Array.from({ length: Math.ceil(bits.length / 8) }, (_, byte) =>
    sum(bits.slice(8 * byte, 8 * byte + 8).map((bit, at) => bit << at)),
  );
}
