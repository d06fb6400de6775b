/**
 * Small copies of the pictures that the user is sending: they are there before the server has the files, and stay when it has them.
 * They never move. Each has the names of its file: here, in the message that waits, and on the server.
 */
import type { Rookery } from "@rookery/sdk";
import { SvelteMap } from "svelte/reactivity";

export interface Preview {
  url: string;
  width: number;
  height: number;
}

/** Pixels of the longer side: sharp where a single picture is shown. */
const SIDE_PX = 640;
/** Names that are remembered. The oldest pictures come from the server again. */
const MOST = 200;

class Previews {
  /** Null for files that are no pictures; undefined while one is being made. */
  readonly #known = new SvelteMap<string, Preview | null | undefined>();
  /** One after the other: a large picture takes much memory. */
  #making: Promise<unknown> = Promise.resolve();

  /** Files that have arrived get the names that the server has given them. */
  begin(rookery: Rookery): void {
    rookery.on("pending", ({ pending }) => {
      for (const { uploads = [] } of pending) for (const { id, file } of uploads) if (file) this.share(id, file.id);
    });
  }

  get(name: string): Preview | null | undefined {
    return this.#known.get(name);
  }

  /** Makes a copy, unless there is one. */
  make(name: string, read: () => Promise<Blob | null>): Promise<void> {
    if (this.#known.has(name)) return Promise.resolve();
    this.#known.set(name, undefined);
    const made = this.#making
      .then(read)
      .then((file) => (file?.type.startsWith("image/") ? shrink(file) : null))
      .catch(() => null);
    this.#making = made;
    return made.then((preview) => this.#set(name, preview));
  }

  /** The same file has another name, too. */
  share(name: string, other: string): void {
    const known = this.#known.get(name);
    if (known && !this.#known.has(other)) this.#set(other, known);
  }

  forget(name: string): void {
    this.#drop(name);
  }

  #set(name: string, preview: Preview | null): void {
    this.#known.set(name, preview);
    if (this.#known.size > MOST) this.#drop(this.#known.keys().next().value!);
  }

  #drop(name: string): void {
    const url = this.#known.get(name)?.url;
    this.#known.delete(name);
    if (url && ![...this.#known.values()].some((other) => other?.url === url)) URL.revokeObjectURL(url);
  }
}

async function shrink(file: Blob): Promise<Preview | null> {
  const url = URL.createObjectURL(file);
  try {
    const picture = new Image();
    picture.src = url;
    await picture.decode();
    const { naturalWidth, naturalHeight } = picture;
    const scale = Math.min(1, SIDE_PX / Math.max(naturalWidth, naturalHeight));
    const canvas = document.createElement("canvas");
    [canvas.width, canvas.height] = [Math.max(1, Math.round(naturalWidth * scale)), Math.max(1, Math.round(naturalHeight * scale))];
    canvas.getContext("2d")!.drawImage(picture, 0, 0, canvas.width, canvas.height);
    const small = await new Promise<Blob | null>((resolve) => canvas.toBlob(resolve, "image/webp", 0.85));
    return small && { url: URL.createObjectURL(small), width: naturalWidth, height: naturalHeight };
  } finally {
    URL.revokeObjectURL(url);
  }
}

export const previews = new Previews();
