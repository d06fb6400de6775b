/** The pictures and videos that are shown over the whole window. */
import { filesOf, writtenAt, type Entry, type FileInfo, type Id, type Millis, type Seq } from "@rookery/sdk";
import { chat } from "../chat.svelte.js";
import { dropDecrypted } from "./decrypted.svelte.js";
import { kindOf } from "./files.js";
import { t } from "../settings/language.svelte.js";
import { dropThumbnails } from "./thumbnails.js";

export interface Exhibit {
  room: Id;
  seq: Seq;
  from: Id;
  at: Millis;
  text: string;
  file: FileInfo;
}

type Shown = Pick<Exhibit, "seq" | "from" | "at" | "text"> & { files: readonly FileInfo[] };

class Viewer {
  items = $state.raw<readonly Exhibit[]>([]);
  /** The file that is shown; null while the viewer is closed. */
  current = $state.raw<Exhibit | null>(null);

  begin(): void {
    chat.rookery.timelines.on("entries", ({ room, entries }) => {
      const deleted = entries.flatMap(({ kind, target }) => (kind === "deletion" && target !== undefined ? [target] : []));
      if (deleted.length) void dropThumbnails(room, deleted).catch(() => {});
      for (const seq of deleted) dropDecrypted(room, seq);
      if (this.#heard(room, entries)) chat.tell(t.fileGone);
    });
    chat.rookery.on("closed", ({ room }) => dropDecrypted(room));
  }

  /** Opens a file of one of these messages, between the others. */
  open(room: Id, messages: readonly Shown[], seq: Seq, file: string): void {
    this.items = messages.flatMap(({ files, ...message }) =>
      files
        .filter((one) => kindOf(one) === "picture" || kindOf(one) === "video")
        .map((one) => ({ room, seq: message.seq, from: message.from, at: writtenAt(message), text: message.text, file: one })),
    );
    this.current = this.items.find((one) => one.seq === seq && one.file.id === file) ?? null;
  }

  close(): void {
    this.current = null;
    this.items = [];
  }

  /** Shows the next file, or the one before. Returns whether there is one. */
  step(by: number): boolean {
    const next = this.items[this.items.indexOf(this.current!) + by];
    if (next) this.current = next;
    return !!next;
  }

  /** Files of deleted messages disappear at once, and so do those that an edit has removed. Returns whether the viewer has closed. */
  #heard(room: Id, entries: readonly Entry[]): boolean {
    if (!this.current) return false;
    const isGone = (one: Exhibit) =>
      one.room === room &&
      entries.some(
        (entry) =>
          entry.target === one.seq &&
          (entry.kind === "deletion" ||
            (entry.kind === "edit" && !entry.masked && entry.from === one.from && !filesOf(entry).some(({ id }) => id === one.file.id))),
      );
    const left = this.items.filter((one) => !isGone(one));
    if (left.length === this.items.length) return false;
    const isShown = left.includes(this.current);
    const at = this.items.indexOf(this.current);
    this.items = left;
    if (!isShown) this.current = left[Math.min(at, left.length - 1)] ?? null;
    return !this.current;
  }
}

export const viewer = new Viewer();
