/** The hook for read receipts. A page that does not use it does not bundle their code. */
import { useMemo, useSyncExternalStore } from "react";
import type { Receipt } from "../protocol/wire.js";
import { receiptsOf } from "../receipts/index.js";
import { useRookery } from "./provider.js";
import { useMembership } from "./rooms.js";
import { NONE } from "./snapshot.js";

/** How far the other members have read a room. Empty while receipts are off. */
export function useReceipts(room: string): readonly Receipt[] {
  const rookery = useRookery();
  const { id } = useMembership(rookery, room);
  const subscribe = useMemo(
    () => (changed: () => void) => {
      const receipts = receiptsOf(rookery);
      const offs = id ? [receipts.on("receipts", changed), receipts.watch(id)] : [];
      return () => offs.forEach((off) => off());
    },
    [rookery, id],
  );
  return useSyncExternalStore(
    subscribe,
    () => (id ? receiptsOf(rookery).of(id) : NONE),
    () => NONE,
  );
}
