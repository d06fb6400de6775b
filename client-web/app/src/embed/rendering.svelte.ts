/**
 * Lets the page draw the content of messages. Its nodes become children of the element and are shown through slots, so that the page's
 * styles and listeners apply to them.
 */
import type { Id } from "@rookery/sdk";
import { getAbortSignal, untrack } from "svelte";
import type { Attachment } from "svelte/attachments";
import { chat } from "../lib/chat.svelte.js";
import type { MessageLine } from "../lib/timeline/lines.js";
import type { MessageRenderer } from "./contract.js";
import { messageDetail, userDetail, type Described } from "./details.js";
import { options } from "./options.svelte.js";

type Message = Described & Pick<MessageLine, "isEdited">;

let slots = 0;

/** As JSON, which shows whether anything has changed, and gives the page a copy. Empty if the room is gone. */
function describe(id: Id, message: Message): string {
  const room = chat.room(id);
  return room
    ? JSON.stringify({ ...messageDetail(room, message), edited: message.isEdited, closed: !!room.archived, from: userDetail(message.from) })
    : "";
}

function draw(render: MessageRenderer, message: string, signal: AbortSignal): Node | string | null {
  try {
    return (message && render(JSON.parse(message), { signal })) || null;
  } catch (error) {
    reportError(error);
    return null;
  }
}

const inSlot =
  (content: Node | string): Attachment =>
  (element) => {
    const name = `rookery-message-${++slots}`;
    const slot = Object.assign(document.createElement("slot"), { name });
    const child = Object.assign(document.createElement("div"), { slot: name });
    child.append(content);
    element.append(slot);
    (element.getRootNode() as ShadowRoot).host.append(child);
    return () => [slot, child].forEach((one) => one.remove());
  };

/** Follows a message for as long as the calling component exists. `show` is null unless the page draws it. */
export function pageRendering(room: () => Id, line: () => MessageLine): { readonly show: Attachment | null } {
  const message = $derived(options.renderMessage && !line().masked && !line().unfinished ? describe(room(), line()) : "");
  let show = $state.raw<Attachment | null>(null);
  $effect.pre(() => {
    const [render, current, signal] = [options.renderMessage, message, getAbortSignal()];
    const content = render && untrack(() => draw(render, current, signal));
    show = content ? inSlot(content) : null;
  });
  return {
    get show() {
      return show;
    },
  };
}

/** Returns a test of whether the page draws a message; undefined if it draws none. */
export function drawnByPage(room: Id): ((message: Message) => boolean) | undefined {
  const render = options.renderMessage;
  return (
    render &&
    ((message) => {
      const trial = new AbortController();
      const content = draw(render, describe(room, message), trial.signal);
      trial.abort();
      return !!content;
    })
  );
}

/** Rules that give the page's nodes the page's own values of the variables that `styles` set, such as `--accent`. */
export function restoringVariables(styles: string): string {
  const names = [...new Set(styles.match(/--[\w-]+(?=:)/g))];
  return `:host{${names.map((name) => `--outer${name}:var(${name})`).join(";")}}slot{${names.map((name) => `${name}:var(--outer${name})`).join(";")}}`;
}
