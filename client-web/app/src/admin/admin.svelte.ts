/** What the sections of the page share. */
import type { Id } from "@rookery/sdk";
import { chat } from "../lib/chat.svelte.js";
import type { Password } from "../signin/proof.svelte.js";
import { Paged } from "./paged.js";
import type { Report } from "./resources.js";

/** What is asked before an action. */
export interface Question {
  title: string;
  /** What will happen, a paragraph each. */
  effects: string[];
  /** The word on the button. */
  act: string;
  isDangerous?: boolean;
  /** The user has to confirm with their password, a passkey or their provider. */
  needsPassword?: boolean;
  /** Returns the notice of its success, if it needs one. */
  run: (password: Password) => Promise<string | void>;
}

/** A person or room that was chosen from a list. */
export interface Choice {
  id: Id;
  name: string;
}

class Admin {
  question = $state.raw<Question | null>(null);
  /** The navigation shows their number. */
  readonly reports = new Paged<Report>(({ room, seq, reporter }) => `${room} ${seq} ${reporter.id}`);
  /** The filters of the activity log, which the pages of people and rooms set, too. */
  activity = $state<{ person?: Choice | undefined; room?: Choice | undefined }>({});

  get isFull(): boolean {
    return chat.permissions.administration === "full";
  }

  readonly ask = (question: Question): void => void (this.question = question);
}

export const admin = new Admin();
