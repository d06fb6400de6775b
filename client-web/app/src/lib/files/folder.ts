/** Reads the files of a folder that was dropped. */

/** Reading stops after this many files and folders: somebody may drop their whole disk. */
export const MOST_ENTRIES = 100;

export type FolderProblem = "empty" | "too_many" | "unreadable";

/** The files in a folder and below it, by name, without hidden ones. Rejects if the browser can't read one. */
export async function readFolder(folder: FileSystemDirectoryEntry): Promise<File[] | FolderProblem> {
  const entries: FileSystemEntry[] = [folder];
  // The loop also visits the entries that it adds.
  for (const entry of entries) {
    if (!entry.isDirectory) continue;
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    const next = () => new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    for (let batch = await next(); batch.length; batch = await next()) {
      entries.push(...batch.filter(({ name }) => !name.startsWith(".")));
      if (entries.length > MOST_ENTRIES) return "too_many";
    }
  }
  const found = entries.filter((entry): entry is FileSystemFileEntry => entry.isFile).sort((a, b) => a.fullPath.localeCompare(b.fullPath));
  return found.length ? Promise.all(found.map((entry) => new Promise<File>((resolve, reject) => entry.file(resolve, reject)))) : "empty";
}
