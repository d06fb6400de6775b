/** Decrypted files. They are never written to storage, so they are gone with the page, which signing out reloads. */
import type { FileInfo, FilePlace, Id, Seq } from "@rookery/sdk";
import { untrack } from "svelte";
import { fileTexts as words } from "../../texts/files.js";
import { chat } from "../chat.svelte.js";
import { isDamaged } from "./filereasons.js";
import { ObjectUrls, type Lease } from "./objecturls.js";
import { steadyNow } from "../time/steady.js";

export interface Wanted {
  place: Omit<FilePlace, "file">;
  file: FileInfo;
  /** The thumbnail, if the picture has one. */
  thumbnail?: boolean;
  /** The user waits for it, and is told the progress. */
  isAwaited?: boolean;
}

/** Some hundred thumbnails. */
const urls = new ObjectUrls(32_000_000);
/** A file that takes longer than this shows its progress, at this interval. */
const PROGRESS_MS = 1_500;

const keyOf = ({ place: { room, seq }, file: { id, encrypted }, thumbnail }: Wanted): string =>
  `${room} ${seq} ${id} ${(thumbnail && encrypted?.thumbnail?.hash) || encrypted?.hash}`;

export function leaseDecrypted(wanted: Wanted): Lease {
  const { place, file, thumbnail = false, isAwaited } = wanted;
  return urls.lease(keyOf(wanted), (signal) => {
    let [toldAt, told] = [steadyNow(), ""];
    const onProgress = (share: number) => {
      if (!isAwaited || steadyNow() - toldAt < PROGRESS_MS) return;
      toldAt = steadyNow();
      chat.tell((told = words.loading(file.name, Math.floor(share * 100))));
    };
    return chat.rookery.files
      .read(place, file, { thumbnail, signal, onProgress })
      .finally(() => told && chat.notice === told && chat.tell(""));
  });
}

/** Releases the files of a deleted message, or of a whole room. */
export const dropDecrypted = (room: Id, seq?: Seq): void => urls.drop(seq === undefined ? `${room} ` : `${room} ${seq} `);

/** A decrypted picture, for as long as a component wants it. Create it while the component is initialised. */
export class DecryptedPicture {
  /** Empty until it is loaded. */
  url = $state("");
  /** Null unless it has failed. */
  error = $state.raw<unknown>(null);
  #attempt = $state(0);

  constructor(wanted: () => Wanted | null | undefined | false) {
    const key = $derived.by(() => {
      const now = wanted();
      return now && now.file.encrypted ? keyOf(now) : "";
    });
    const isOnline = $derived(chat.link.state === "ready");
    $effect(() => {
      if (isOnline) untrack(() => this.retry());
    });
    $effect(() => {
      void this.#attempt;
      if (!key) return;
      const { loaded, release } = untrack(() => leaseDecrypted(wanted() as Wanted));
      let isCurrent = true;
      loaded
        .then(({ url, type }) => {
          if (!type.startsWith("image/")) throw new Error("the file is no picture");
          if (isCurrent) this.url = url;
        })
        .catch((error: unknown) => isCurrent && (this.error = error));
      return () => {
        [isCurrent, this.url, this.error] = [false, "", null];
        release();
      };
    });
  }

  /** Loads it again if that has failed, and may succeed now. */
  retry(): void {
    if (this.error && !isDamaged(this.error)) this.#attempt += 1;
  }
}
