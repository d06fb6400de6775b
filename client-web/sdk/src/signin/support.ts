/** Apart from `passkeys.ts`, so that a sign-in page can offer passkeys without loading that. */
import type { SignInOptions } from "../auth/authtypes.js";

/** Whether this page can use passkeys. `options`: the field `sign_in` of `auth.accountOptions()`. */
export const canUsePasskeys = (options: SignInOptions | undefined): boolean =>
  !!options?.passwords && "PublicKeyCredential" in globalThis && options.passkey_origin === location.origin;
