import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { withoutLocation } from "../src/lib/files/location.js";

/** Written by libheif, with "Secret Street" in both Exif and XMP. */
const photo = readFileSync(new URL("../../test/fixtures/located.heic", import.meta.url), "latin1");

async function cleaned(content: string): Promise<[content: string, mayHaveLocation: boolean]> {
  const { file, mayHaveLocation } = await withoutLocation(new File([Buffer.from(content, "latin1")], "photo"));
  return [Buffer.from(await file.arrayBuffer()).toString("latin1"), mayHaveLocation];
}

test("a HEIC photo loses its location, and keeps its tables and pixels", async () => {
  const [content, mayHaveLocation] = await cleaned(photo);
  expect([photo.match(/Secret Street/g)!.length, content.includes("Secret"), mayHaveLocation, content.length]).toEqual([
    2,
    false,
    false,
    photo.length,
  ]);
  const metadata = photo.lastIndexOf("Exif") - 4;
  expect(content.slice(0, metadata)).toBe(photo.slice(0, metadata));
  expect(await cleaned(content)).toEqual([content, false]);
});

test("XMP without a location stays", async () => {
  expect((await cleaned(photo.replaceAll("GPS", "HDR")))[0]).toContain("HDRArea");
});

test("photos that can't be cleaned completely are reported, and other files are not", async () => {
  for (const content of [photo.slice(0, 100), photo.slice(0, -1), `${photo}\0\0\0\x08mpvd`, photo.replace("iloc", "free"), "II*\0raw"])
    expect((await cleaned(content))[1]).toBe(true);
  for (const content of ["", "text", "\0\0\0\x0cftypisom", "\xff\xd8\xff"]) expect(await cleaned(content)).toEqual([content, false]);
});

test("a picture that is too large for the server to clean is reported", async () => {
  const large = new File([Buffer.from("\xff\xd8\xff", "latin1"), Buffer.alloc(32 * 1024 * 1024)], "panorama.jpg");
  expect((await withoutLocation(large)).mayHaveLocation).toBe(true);
});
