/** Keeps the private answers on the screen equal to those of their run. Functions without side effects. */
import type { Body } from "@rookery/sdk";

export interface Answer {
  /** Stays the same when the answer is replaced. */
  key: string;
  /** The name of the command. */
  command: string;
  /** A message as bots write it, or the list of commands. */
  body: Body | "help";
}

/** The answers of one run, as the server has returned them last time and now. */
export interface Revision {
  run: string;
  command: string;
  before: readonly Body[];
  after: readonly Body[];
}

/** A replaced answer keeps its place, and a deleted one disappears. A dismissed answer comes back only if it has changed. */
export function revised(shown: readonly Answer[], { run, command, before, after }: Revision): readonly Answer[] {
  const answers = new Map(shown.map((answer) => [answer.key, answer]));
  for (let at = 0; at < Math.max(before.length, after.length); at++) {
    const [key, body] = [`${run} ${at}`, after[at]];
    if (!body) answers.delete(key);
    else if (JSON.stringify(body) !== JSON.stringify(before[at])) answers.set(key, { key, command, body });
  }
  return [...answers.values()];
}
