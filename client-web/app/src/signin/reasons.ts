/** What to say about failed sign-ins and confirmations. */
import { Refusal } from "@rookery/sdk";
import { fieldsOf, reason } from "../lib/errors/reasons.js";
import { words } from "../texts/signin.js";

export const codeOf = (error: unknown): string => (error instanceof Refusal ? error.code : "");

/** The browser does not tell a cancellation from a timeout, or from a missing passkey. */
const browserReason = ({ name }: DOMException): string => (name === "InvalidStateError" ? words.passkeyExists : words.passkeyNotUsed);

export function passkeyReason(error: unknown): string {
  if (error instanceof DOMException) return browserReason(error);
  return (
    { unauthenticated: words.passkeyUnknown, forbidden: words.passkeyRefused, not_found: words.passkeyNotUsed }[codeOf(error)] ??
    reason(error)
  );
}

/** Only the server's own words say why a user is not admitted. */
export function providerReason(error: unknown): string {
  if (!(error instanceof Refusal) || error.nextStep === "claim_account") return reason(error);
  return (
    {
      forbidden: words.providerRefused(error.message),
      unavailable: words.providerFailed,
      not_found: words.providerExpired,
      invalid: words.foreignResponse,
      taken: words.identityTaken,
    }[error.code as string] ?? reason(error)
  );
}

/** For the steps that take a code, or add a factor. */
export function factorReason(error: unknown): string {
  if (error instanceof DOMException) return browserReason(error);
  if (error instanceof Refusal && error.secondFactor?.setup_token) return words.factorWasReset;
  if (fieldsOf(error).some(({ field }) => field === "code")) return words.wrongCode;
  return { rate_limited: words.tooManyCodes, not_found: words.setupExpired }[codeOf(error)] ?? reason(error);
}
