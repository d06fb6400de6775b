/** Adds `text` to events as the server sends them. */
import { textOf } from "../protocol/bodies.js";
import type { BackendEvent, EventBatch } from "./types.js";

export const withText = (event: BackendEvent): BackendEvent => ({ ...event, text: textOf(event) });

export const withTexts = (batch: EventBatch): EventBatch => ({ ...batch, events: batch.events.map(withText) });
