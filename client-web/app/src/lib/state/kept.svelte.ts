/** The lists that the offline copy keeps. They begin as those of the last visit, and are shown until the server has sent its own. */
import type { FollowedThread, ScheduledItem } from "@rookery/sdk";
import type { FeedItem } from "../inbox/feeditem.js";

class Kept {
  /** As the inbox showed them last. */
  inbox = $state.raw<readonly FeedItem[]>([]);
  /** Those of the last visit. Null if the server has no threads. */
  threads = $state.raw<readonly FollowedThread[] | null>(null);
  /** Null until they are loaded, if the last visit had none. */
  scheduled = $state.raw<ScheduledItem[] | null>(null);
}

export const kept = new Kept();
