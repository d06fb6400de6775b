/** Takes files that are dragged into the window. */
import type { Attachment } from "svelte/attachments";
import { messageTexts as words } from "../../texts/messages.js";
import { chat } from "../chat.svelte.js";
import { MOST_ENTRIES, readFolder } from "./folder.js";
import { isEmbedded } from "../page/host.js";

const hasFiles = (event: DragEvent): boolean => !!event.dataTransfer?.types.includes("Files");

// Beside a place for them, the browser would leave the page and open the file.
if (!isEmbedded) {
  addEventListener("dragover", (event) => {
    if (!hasFiles(event) || event.defaultPrevented) return;
    event.preventDefault();
    event.dataTransfer!.dropEffect = "none";
  });
  addEventListener("drop", (event) => hasFiles(event) && event.preventDefault());
}

/** A drop's items can be read only during its event, so all are taken before the first `await`. */
async function filesIn({ items }: DataTransfer): Promise<File[]> {
  const found = await Promise.all(
    [...items].map((item) => {
      const entry = item.webkitGetAsEntry();
      return entry?.isDirectory ? filesOfFolder(entry as FileSystemDirectoryEntry) : (item.getAsFile() ?? []);
    }),
  );
  return found.flat();
}

/** None if they can't all be attached. The user is told why. */
async function filesOfFolder(folder: FileSystemDirectoryEntry): Promise<File[]> {
  const files = await readFolder(folder).catch(() => "unreadable" as const);
  if (typeof files !== "string") return files;
  chat.tell(words.folderProblems[files](folder.name, MOST_ENTRIES));
  return [];
}

/** Makes an element a place for files. `onover` hears whether some are above it. */
export function dropZone(ondrop: (files: File[]) => void, onover: (isOver: boolean) => void): Attachment<HTMLElement> {
  return (element) => {
    const over = (event: DragEvent) => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      event.dataTransfer!.dropEffect = "copy";
      onover(true);
    };
    // Not when it goes to something inside.
    const leave = (event: DragEvent) => void (element.contains(event.relatedTarget as Node | null) || onover(false));
    const drop = (event: DragEvent) => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      onover(false);
      void filesIn(event.dataTransfer!).then((files) => files.length && ondrop(files));
    };
    element.addEventListener("dragover", over);
    element.addEventListener("dragleave", leave);
    element.addEventListener("drop", drop);
    return () => {
      element.removeEventListener("dragover", over);
      element.removeEventListener("dragleave", leave);
      element.removeEventListener("drop", drop);
    };
  };
}
