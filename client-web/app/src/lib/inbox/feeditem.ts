import type { InboxItem, InboxState } from "@rookery/sdk";

/** An inbox item from the server, the log or the browser's copy. The application works out by itself whether it is new. */
export type FeedItem = Omit<InboxItem, "unread">;

export const keyOf = ({ room, entry }: FeedItem): string => `${room} ${entry.seq}`;

/** The view's items without the plain messages, which it has only for their states. */
export const feedItemsOf = (items: readonly InboxState[]): FeedItem[] =>
  items.flatMap(({ kind, ...item }) => (kind === "message" ? [] : { ...item, kind }));

/** Adds or replaces items. The newest first. */
export const merged = (known: readonly FeedItem[], added: readonly FeedItem[]): FeedItem[] =>
  [...new Map([...known, ...added].map((item) => [keyOf(item), item])).values()].sort((a, b) => b.entry.at - a.entry.at);
