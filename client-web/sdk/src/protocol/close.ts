/** What a client does after a close code. */
export type ComeBack = "resume" | "reauthenticate" | "no";

/** The server has too much to do. */
export const OVERLOADED = 4004;
/** This device was signed out: in another tab, on another device, or by an administrator. */
export const SIGNED_OUT = 4103;
/** The account is disabled. */
export const DISABLED = 4104;
/** Used by the client itself when nothing arrives, not even the answer to a ping. In the range for applications. */
export const SILENT = 4900;

/**
 * 4000 to 4099: reconnect and resume; 4100 to 4199: refresh the token or sign in first; 4200 to 4299: don't reconnect, the
 * same client would be refused again. Any other code, such as a proxy's 1001 or 1006, means that the network broke: resume.
 */
export function comeBack(code: number): ComeBack {
  if (code >= 4100 && code < 4200) return "reauthenticate";
  if (code >= 4200 && code < 4300) return "no";
  return "resume";
}
