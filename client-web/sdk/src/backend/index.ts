/**
 * The entry `@rookery/sdk/backend`, for the server of a product that embeds the chat. It needs only `fetch` and Web Crypto.
 *
 * In reading order: `types` (the JSON objects) · `backend` (the calls) · `transport` (retries them) · `listener` (follows the feed) ·
 * `backlog` (orders its events) · `../writing/` (streamed messages) · `signatures` (tokens and webhooks) · `node` (the entry in Node).
 */
import { verifyRequest, type WebhookBody, type WebhookHeaders } from "./signatures.js";
import type { EventBatch } from "./types.js";

export type { TimelineItem, TimelineQuery } from "../messages/pages.js";
export type { DataOf, OwnData } from "../protocol/owndata.js";
export { Refusal } from "../protocol/refusal.js";
export type { TextItem, TextStream } from "../writing/source.js";
export type { HandlerContext } from "../writing/writer.js";
export { Backend, type BackendOptions } from "./backend.js";
export type { EventHandler, ListenOptions, ListenProblem, StreamingEventHandler } from "./listener.js";
export type { WebhookBody, WebhookHeaders } from "./signatures.js";
export type * from "./types.js";

/** Returns the events of a webhook request. Rejects with a `Refusal` of status 401 if it is forged, or older than five minutes. */
export function verifyWebhook(secret: string, headers: WebhookHeaders, body: WebhookBody): Promise<EventBatch> {
  return verifyRequest(globalThis.crypto, secret, headers, body);
}
