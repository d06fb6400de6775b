/** What is uploaded for a file: its own bytes, or encrypted ones. */
import type { FileInfo, Upload } from "./fileinfo.js";

export interface Payload {
  readonly isEncrypted: boolean;
  /** In bytes. */
  readonly size: number;
  /** The header `Upload-Metadata`. */
  readonly metadata: string;
  /** The upload that was begun with these bytes, if there is one. */
  readonly serverId: string | undefined;
  /** Rejects if the file was changed or removed meanwhile. */
  read(from: number, to: number): Promise<BlobPart[]>;
  /** What to store, so that this upload can be resumed. */
  created(serverId: string): Partial<Upload>;
  /** The descriptor for the message, from that of the server. */
  describe(stored: FileInfo): FileInfo;
}

export const plainPayload = (file: Blob, { name, serverId }: Upload): Payload => ({
  isEncrypted: false,
  size: file.size,
  serverId,
  metadata: `filename ${btoa(String.fromCharCode(...new TextEncoder().encode(name)))}`,
  // React Native's blobs lack `arrayBuffer`. They are in memory, and can't change.
  read: async (from, to) => [(await file.slice(from, to).arrayBuffer?.()) ?? file.slice(from, to)],
  created: (serverId) => ({ serverId }),
  describe: (stored) => stored,
});
