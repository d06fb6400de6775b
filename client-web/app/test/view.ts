/** Takes the server's part for a client's view. */
import type { Rookery } from "@rookery/sdk";

/** Sends items; null removes one. The first call sends a snapshot. */
export const tellItems = ({ view }: Rookery, items: Record<string, unknown>): void => view.heard({ type: "view", items, complete: true });

/** Replaces all items whose keys begin with `prefix`. */
export const replaceItems = ({ view }: Rookery, prefix: string, items: Record<string, unknown> = {}): void =>
  view.heard({ type: "view", remove: [prefix], items, complete: true });
