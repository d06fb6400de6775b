/**
 * The entry `@rookery/sdk/signin`: single sign-on, second factors and device codes.
 *
 * In reading order: `types` (the JSON objects) · `flows` (the ways to get a session) · `polling` (waits for the approval of a device code) ·
 * `setup` (adds a second factor) · `credentials` (what a signed-in user manages) · `passkeys` and `support` (the browser's WebAuthn).
 */
export { Credentials, needsConfirmation } from "./credentials.js";
export { SignInFlows } from "./flows.js";
export { FactorSetup } from "./setup.js";
export { canUsePasskeys } from "./support.js";
export type * from "./types.js";
