/** The product's own data on messages, rooms and users. */
import type { Body } from "./wire.js";

/**
 * Declare your types here, once for the client, the hooks and the backend. Each part is optional. Nothing checks them at run time:
 * users can write anything into `data`.
 *
 *     declare module "@rookery/sdk" {
 *       interface OwnData {
 *         message: { data: { product: string }; trusted: { paid: boolean } };
 *         room: { trusted: { status: "open" | "shipped" } };
 *         user: { data: { language: string } };
 *       }
 *     }
 */
export interface OwnData {}

export type DataOwner = "message" | "room" | "user";

/** The declared type of one part, or any JSON object. */
export type DataOf<Owner extends DataOwner, Part extends "data" | "trusted" = "data"> =
  OwnData extends Record<Owner, Record<Part, infer Declared>> ? Declared : Body;

/** Two JSON objects, each replaced as a whole. On rooms and users, each has at most 4 KiB. */
export interface WithOwnData<Owner extends DataOwner> {
  /** Clients can write this part. */
  data?: DataOf<Owner>;
  /** Only the product's backend can write this part. */
  trusted?: DataOf<Owner, "trusted">;
}
