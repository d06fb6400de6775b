/** When a bot, an assistant or a streamed answer gives up, and what the user reads then. */

export interface AttemptOptions {
  /** How often the answer to one message may fail. Default: 3. */
  attempts?: number;
  /** Ends an answer that is given up. Default: "Sorry, I can't answer right now." */
  failureText?: string;
}

/** Fills in the defaults. Throws a `RangeError` for an invalid number. */
export function attemptsOf({ attempts = 3, failureText = "Sorry, I can't answer right now." }: AttemptOptions): Required<AttemptOptions> {
  if (!Number.isInteger(attempts) || attempts < 1) throw new RangeError("`attempts` must be an integer of at least 1");
  return { attempts, failureText };
}
