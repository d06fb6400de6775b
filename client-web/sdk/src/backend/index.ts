/**
 * The entry `@rookery/sdk/backend`, for the server of a product that embeds the chat. It needs only `fetch` and Web Crypto.
 *
 * In reading order: `types` (the JSON objects) · `backend` (the calls) · `transport` (retries them) · `listener` (follows the feed) ·
 * `backlog` (orders its events) · `finished` (what a restart skips) · `current` (reads changed events again) · `assistant` (deadlines) ·
 * `conversation` (what an assistant answers) · `../writing/` (streamed messages) · `signatures` (tokens and webhooks).
 */
import { withTexts } from "./events.js";
import { verifyRequest, type WebhookBody, type WebhookHeaders } from "./signatures.js";
import type { EventBatch, ProposedMessage } from "./types.js";

export { filesOf, type FileInfo } from "../files/fileinfo.js";
export type { TimelineItem, TimelineQuery } from "../messages/pages.js";
export type { DataOf, OwnData } from "../protocol/owndata.js";
export { Refusal } from "../protocol/refusal.js";
export type { TextItem, TextStream } from "../writing/source.js";
export type { HandlerContext } from "../writing/writer.js";
export type { AssistantHandler, AssistOptions } from "./assistant.js";
export { Backend, type BackendOptions } from "./backend.js";
export type { Card, CardLabel } from "./cards.js";
export type { NewFile, StoredFile } from "./files.js";
export type { EventHandler, ListenOptions, ListenProblem, StreamingEventHandler } from "./listener.js";
export type { WebhookBody, WebhookHeaders } from "./signatures.js";
export type * from "./types.js";

/** Returns the events of a webhook request. Rejects with a `Refusal` of status 401 if it is forged, or older than five minutes. */
export function verifyWebhook(secret: string, headers: WebhookHeaders, body: WebhookBody): Promise<EventBatch> {
  return verifyRequest<EventBatch>(secret, headers, body).then(withTexts);
}

/** Returns the message that a request to the message hook is about. Respond with a `MessageVerdict`. Rejects as `verifyWebhook` does. */
export function verifyMessageHook(secret: string, headers: WebhookHeaders, body: WebhookBody): Promise<ProposedMessage> {
  return verifyRequest(secret, headers, body);
}
