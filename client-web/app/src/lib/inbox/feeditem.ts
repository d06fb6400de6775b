import type { InboxItem } from "@rookery/sdk";

/** An inbox item from the server, the log or the browser's copy. The application works out by itself whether it is new. */
export type FeedItem = Omit<InboxItem, "unread">;
