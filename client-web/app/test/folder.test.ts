import { expect, test } from "vitest";
import { readFolder } from "../src/lib/files/folder.js";

const file = (name: string) => ({ name, fullPath: name, isFile: true, file: (give: (file: { name: string }) => void) => give({ name }) });

/** As in browsers, a reader returns the entries in several batches. */
function folder(name: string, ...entries: object[]): FileSystemDirectoryEntry {
  const createReader = () => ({ readEntries: (give: (batch: object[]) => void) => give(entries.splice(0, 2)) });
  return { name, isDirectory: true, createReader } as unknown as FileSystemDirectoryEntry;
}

test("a folder gives all files below it, without hidden ones", async () => {
  const found = await readFolder(
    folder("trip", file("c"), file(".DS_Store"), folder(".git", file("HEAD")), folder("day", file("b")), file("a")),
  );
  expect(found).toEqual([{ name: "a" }, { name: "b" }, { name: "c" }]);
});

test("an empty and a huge folder say so", async () => {
  expect(await readFolder(folder("none", folder("inner")))).toBe("empty");
  expect(await readFolder(folder("disk", ...Array.from({ length: 500 }, (_, at) => file(`${at}`))))).toBe("too_many");
});
