/**
 * The entry `@rookery/sdk/streamed`: shows messages while a backend or bot is still writing them. `docs/reference/streaming.md` has the rules.
 *
 * In reading order: `mark` (what the entry of such a message says) · `room` (the unfinished messages of a room, without side effects) ·
 * `streams` (connects them to a client) · `messages` (joins them with the room's other messages).
 */
export { streamedKey, streamedMarkOf, type StreamedMark } from "./mark.js";
export { streamedMessages, type StreamedMessage } from "./messages.js";
export { streamsOf, type Streams, type StreamsEvents, type Unfinished } from "./streams.js";
