import type { Client } from "../client.js";
import type { Conversations } from "../messages/conversations.js";
import type { Platform } from "../runtime/platform.js";
import type { KeyStorage } from "./storage.js";

/** The parts of the client and of its environment that encryption uses. */
export interface Context {
  client: Client;
  platform: Platform;
  conversations: Conversations;
  /** URL of the server without a trailing slash; empty for the origin of the page. */
  server: string;
  storage: KeyStorage;
  /** Whether the storage lists only devices of this server. */
  isOfOneServer: boolean;
  /** The option `refreshToken` of the client. */
  refreshToken: string | undefined;
  library(): Promise<WebAssembly.Module>;
}
