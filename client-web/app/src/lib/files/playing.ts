/**
 * Plays a sound or video of a message. Its address ends after some minutes: then the next one goes on from there. An encrypted one is
 * loaded and verified as a whole first.
 */
import type { FileInfo, FilePlace } from "@rookery/sdk";
import { untrack } from "svelte";
import type { Attachment } from "svelte/attachments";
import { chat } from "../chat.svelte.js";
import { leaseDecrypted } from "./decrypted.svelte.js";
import { readReason } from "./filereasons.js";
import { t } from "../settings/language.svelte.js";

/** Another address is asked for at most this often, so that a file that can't be played is not asked for again and again. */
const AGAIN_MS = 20_000;

/** `onfail`: it can't be played. */
export function playing(place: Omit<FilePlace, "file">, file: FileInfo, onfail: () => void): Attachment<HTMLMediaElement> {
  return (player) => {
    const decrypted = file.encrypted && untrack(() => leaseDecrypted({ place, file, isAwaited: true }));
    let asked = -AGAIN_MS;
    const load = async () => {
      if (performance.now() - asked < AGAIN_MS) {
        chat.tell(t.cantPlay);
        return onfail();
      }
      asked = performance.now();
      const { currentTime } = player;
      try {
        const link = await (decrypted?.loaded ?? chat.rookery.files.link({ ...place, file: file.id }));
        if (!player.isConnected) return;
        if (!link) {
          chat.tell(t.fileGone);
          return onfail();
        }
        player.src = link.url;
        player.currentTime = currentTime;
        // A browser may want another press.
        await player.play().catch(() => {});
      } catch (error) {
        if (!player.isConnected) return;
        chat.tell(readReason(error));
        onfail();
      }
    };
    const failed = () => void load();
    player.addEventListener("error", failed);
    void load();
    return () => {
      player.removeEventListener("error", failed);
      player.removeAttribute("src");
      player.load();
      decrypted?.release();
    };
  };
}
