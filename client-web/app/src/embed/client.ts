/** The entry of `embed/client.js`: implements `Client` of `contract.ts`. */
import { mount, unmount } from "svelte";
import "../app.css";
import Chat from "./Chat.svelte";
import type { Client, Owner } from "./contract.js";
import "./embed.css";
import { options } from "./options.svelte.js";
import { restoringVariables } from "./rendering.svelte.js";
import { session } from "./session.svelte.js";

export { prefill, send } from "./writing.js";

/** The build replaces this name with all styles. */
declare const ROOKERY_STYLES: string;
const styles = new CSSStyleSheet();
const rules = ROOKERY_STYLES;
styles.replaceSync(rules + restoringVariables(rules));

let owner: Owner;
let shown: object | undefined;

function hide(): void {
  if (shown) void unmount(shown);
  shown = undefined;
}

export const open: Client["open"] = (opener) => {
  owner = opener;
  owner.root.adoptedStyleSheets = [...owner.root.adoptedStyleSheets, styles];
  session.open(owner);
};

export const show: Client["show"] = (wanted, anew) => {
  if (anew) hide();
  Object.assign(options, wanted);
  shown ??= mount(Chat, { target: owner.root, props: { owner } });
};

export const close: Client["close"] = (onfree) => {
  hide();
  owner.root.adoptedStyleSheets = owner.root.adoptedStyleSheets.filter((one) => one !== styles);
  session.close(onfree);
};
