/** The hook for blocked users. */
import { useMemo, useSyncExternalStore } from "react";
import { blocksOf } from "../blocks/index.js";
import type { Id } from "../protocol/wire.js";
import type { Profile } from "../rest/resources.js";
import { useRookery } from "./provider.js";
import { NONE } from "./snapshot.js";

export interface BlockedUsers {
  blocked: readonly Profile[];
  /** `user` is the server's id, such as `message.from.id`. Both need the server, and reject without it. */
  block(user: Id): Promise<void>;
  unblock(user: Id): Promise<void>;
}

/** The other hooks leave out blocked users with or without this one. */
export function useBlocks(): BlockedUsers {
  const blocks = blocksOf(useRookery());
  const subscribe = useMemo(() => (changed: () => void) => blocks.on("blocks", changed), [blocks]);
  const blocked = useSyncExternalStore(
    subscribe,
    () => blocks.users,
    (): readonly Profile[] => NONE,
  );
  return useMemo(() => ({ blocked, block: (user) => blocks.block(user), unblock: (user) => blocks.unblock(user) }), [blocks, blocked]);
}
