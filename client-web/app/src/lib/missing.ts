/** Servers of older versions lack some routes. */
import { Refusal } from "@rookery/sdk";

/** Whether a request has failed as it does on a server that does not have its route. */
export const isMissing = (error: unknown): boolean => error instanceof Refusal && (error.status === 404 || error.status === 405);
