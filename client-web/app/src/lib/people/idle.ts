/** Decides when a user is away: after ten minutes without input. A status that the user has chosen stays. */
import type { Millis, PresenceStatus } from "@rookery/sdk";

export const AWAY_AFTER_MS = 10 * 60_000;

export class Idle {
  /** `isAway`: the user became away by itself, and has not come back since. */
  constructor(
    private used: Millis,
    public isAway = false,
  ) {}

  /** The user has pressed or moved something. */
  input(at: Millis): void {
    this.used = Math.max(this.used, at);
  }

  /** The user has chosen a status. */
  chosen(at: Millis): void {
    this.input(at);
    this.isAway = false;
  }

  /** The status to set now; null if it stays as it is. */
  next(present: PresenceStatus, now: Millis): PresenceStatus | null {
    const isIdle = now - this.used >= AWAY_AFTER_MS;
    const isChosen = present !== "online" && !(present === "away" && this.isAway);
    if (isIdle === this.isAway || isChosen) return null;
    this.isAway = isIdle;
    return isIdle ? "away" : "online";
  }
}
