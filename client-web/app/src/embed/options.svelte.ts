/** What the page has set on the element that uses this copy of the client. */
import type { Options } from "./contract.js";

class CurrentOptions implements Options {
  room = $state("");
  texts = $state.raw<Options["texts"]>();
  renderMessage = $state.raw<Options["renderMessage"]>();
}

export const options = /* @__PURE__ */ new CurrentOptions();
