/** The format of encrypted files: what is encrypted here is read back, and nothing else is. */
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { filesOf, type FileEncryption, type FileInfo } from "@rookery/sdk";
import { decryptFile, type DownloadOptions } from "@rookery/sdk/encryption";
import { logo } from "../../demo/pictures.js";
import { encrypt, newKey } from "../src/encryption/ciphertext.js";
import { CHUNK_BYTES, HEADER, TAG_BYTES } from "../src/encryption/fileformat.js";

const STRIDE = CHUNK_BYTES + TAG_BYTES;

interface Stored {
  bytes: Buffer;
  file: FileInfo;
}

const blobOf = (bytes: Uint8Array | string, type = ""): Blob => new Blob([Buffer.from(bytes)], { type });
const bytesOf = async (blob: Blob): Promise<Buffer> => Buffer.from(await blob.arrayBuffer());

async function store(content: Buffer, thumbnail?: Buffer, key = newKey()): Promise<Stored> {
  const { size, encryption, read } = await encrypt(
    { content: blobOf(content), thumbnail: thumbnail && blobOf(thumbnail, "image/webp") },
    key,
  );
  return {
    bytes: Buffer.concat(await read(0, size)),
    file: { id: "f1", name: "a", type: "text/plain", size: content.length, encrypted: encryption },
  };
}

const open = ({ bytes, file }: Stored, options: DownloadOptions = {}): Promise<Blob> =>
  decryptFile("http://test/file", file, { fetch: async () => new Response(blobOf(bytes)), ...options });

test.each([0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 17 * CHUNK_BYTES + 5])("a file of %i bytes is read back", async (size) => {
  const content = randomBytes(size);
  const stored = await store(content);
  expect(stored.bytes.length).toBe(HEADER.length + size + TAG_BYTES * Math.max(1, Math.ceil(size / CHUNK_BYTES)));
  expect((await bytesOf(await open(stored))).equals(content)).toBe(true);
});

test("files are encrypted to the known answers", async () => {
  const fixture = readFileSync(new URL("../../../crates/encryption/fixtures/file.json", import.meta.url), "utf8");
  const { cases } = JSON.parse(fixture) as { cases: { size: number; encrypted: FileEncryption; length: number; sha256: string }[] };
  const counting = (length: number) => Buffer.from(Array.from({ length }, (_, at) => at % 251));
  expect(cases.length).toBeGreaterThan(0);
  for (const { size, encrypted, length, sha256 } of cases) {
    const { bytes, file } = await store(counting(size), encrypted.thumbnail && counting(encrypted.thumbnail.size), encrypted.key);
    expect([file.encrypted, bytes.length, createHash("sha256").update(bytes).digest("hex")]).toEqual([encrypted, length, sha256]);
  }
});

test("a thumbnail is read with one range, and the content without it", async () => {
  const [content, thumbnail] = [randomBytes(100), randomBytes(CHUNK_BYTES + 7)];
  const stored = await store(content, thumbnail);
  const ranges: unknown[] = [];
  const end = HEADER.length + thumbnail.length + 2 * TAG_BYTES;
  const fetch = async (_: string, { headers }: RequestInit) => (
    ranges.push(headers),
    new Response(blobOf(stored.bytes.subarray(0, end)), { status: 206 })
  );
  expect((await bytesOf(await open(stored, { thumbnail: true, fetch }))).equals(thumbnail)).toBe(true);
  expect(ranges).toEqual([{ range: `bytes=0-${end - 1}` }]);
  expect(await bytesOf(await open(stored))).toEqual(content);
});

test("ranges of the ciphertext fit together wherever they are cut", async () => {
  const { size, read } = await encrypt({ content: blobOf(randomBytes(3 * CHUNK_BYTES)), thumbnail: blobOf(randomBytes(50)) }, newKey());
  const whole = Buffer.concat(await read(0, size));
  for (const cut of [5, 16, 40, 82, 82 + STRIDE, 100 + STRIDE, size - 1]) {
    expect(Buffer.concat([...(await read(0, cut)), ...(await read(cut, size + 1_000))]).equals(whole), `at ${cut}`).toBe(true);
  }
});

test("a file that changes while it is sent is not encrypted with the same key", async () => {
  const content = blobOf("first");
  const { size, read } = await encrypt({ content }, newKey());
  content.slice = () => blobOf("other");
  await expect(read(0, size)).rejects.toThrow("changed");
});

describe("a file is refused", () => {
  const content = randomBytes(3 * CHUNK_BYTES);
  const chunk = (bytes: Buffer, index: number) => bytes.subarray(HEADER.length + index * STRIDE, HEADER.length + (index + 1) * STRIDE);
  const withChunks = (bytes: Buffer, ...order: number[]) => Buffer.concat([HEADER, ...order.map((index) => chunk(bytes, index))]);
  const flipped = (bytes: Buffer, at: number) => Buffer.from(bytes).fill(bytes[at]! ^ 1, at, at + 1);
  const changes: Record<string, (stored: Stored) => Partial<Stored> | Promise<Partial<Stored>>> = {
    "with a flipped bit": ({ bytes }) => ({ bytes: flipped(bytes, 70_000) }),
    "with another header": ({ bytes }) => ({ bytes: flipped(bytes, 13) }),
    "without its last byte": ({ bytes }) => ({ bytes: bytes.subarray(0, -1) }),
    "without its last chunk": ({ bytes }) => ({ bytes: withChunks(bytes, 0, 1) }),
    "without its last chunk, and with a size that fits": ({ bytes, file }) => ({
      bytes: withChunks(bytes, 0, 1),
      file: { ...file, size: 2 * CHUNK_BYTES },
    }),
    "without any bytes": () => ({ bytes: Buffer.alloc(0) }),
    "with reordered chunks": ({ bytes }) => ({ bytes: withChunks(bytes, 1, 0, 2) }),
    "with a byte after its end": ({ bytes }) => ({ bytes: Buffer.concat([bytes, Buffer.of(0)]) }),
    "that somebody with its key has replaced": async ({ file }) => ({
      bytes: (await store(randomBytes(content.length), undefined, file.encrypted!.key)).bytes,
    }),
    "that claims to be huge": ({ file }) => ({ file: { ...file, size: Number.MAX_SAFE_INTEGER } }),
    "whose keys are nonsense": ({ file }) => ({
      file: filesOf({ body: { files: [{ ...file, encrypted: { key: 7, thumbnail: "x" } }] } })[0]!,
    }),
  };

  test.each(Object.entries(changes))("%s", async (_, change) => {
    const stored = await store(content);
    await expect(open({ ...stored, ...(await change(stored)) })).rejects.toMatchObject({ code: "damaged" });
  });

  test("whose thumbnail and content have changed places", async () => {
    const { bytes, file } = await store(randomBytes(CHUNK_BYTES), randomBytes(CHUNK_BYTES));
    const { key, hash, thumbnail } = file.encrypted!;
    const swapped = { ...file, encrypted: { key, hash: thumbnail!.hash, thumbnail: { ...thumbnail!, hash } } };
    await expect(open({ bytes: withChunks(bytes, 1, 0), file: swapped }, { thumbnail: true })).rejects.toMatchObject({ code: "damaged" });
  });
});

test("a broken connection is no damage", async () => {
  const fetch = async () => new Response(new ReadableStream({ pull: (stream) => stream.error(new TypeError("terminated")) }));
  await expect(open(await store(randomBytes(10)), { fetch })).rejects.toMatchObject({ code: "unreachable" });
});

describe("the type of what is read", () => {
  const page = Buffer.from("<svg xmlns='http://www.w3.org/2000/svg'><script>alert(1)</script></svg>");
  const typeOf = async (content: Buffer, type: string) => {
    const stored = await store(content);
    return (await open({ ...stored, file: { ...stored.file, type } })).type;
  };

  test.each(["text/html", "image/svg+xml", "application/xhtml+xml", "video/x+xml", "application/pdf", "image/png", ""])(
    "is harmless if the sender says %j",
    async (type) => {
      expect(await typeOf(page, type)).toBe("application/octet-stream");
    },
  );

  test("is that of a picture's bytes, unless it has too many pixels", async () => {
    expect([await typeOf(logo(), "text/html"), await typeOf(page, "video/mp4")]).toEqual(["image/png", "video/mp4"]);
    expect(await typeOf(logo().fill(0x7f, 16, 24), "image/png")).toBe("application/octet-stream");
  });
});

test("a checked descriptor keeps its keys, so that an edit can repeat it", async () => {
  const { file } = await store(randomBytes(10), randomBytes(10));
  const animated = { ...file, encrypted: { ...file.encrypted!, animated: true } };
  expect(filesOf({ body: { files: [animated] } })).toEqual([animated]);
});
