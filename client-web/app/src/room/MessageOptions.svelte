<script lang="ts" module>
  import type { MessageLine } from "../lib/timeline/lines.js";

  /** What has been opened for a message, and the button that did it. */
  export interface Opened {
    what: "menu" | "picker" | "delete" | "forward" | "versions" | "report" | "block" | "reactions" | "remind";
    line: MessageLine;
    anchor: HTMLElement;
  }
</script>

<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { tick } from "svelte";
  import ForwardDialog from "../dialogs/ForwardDialog.svelte";
  import ReportDialog from "../dialogs/ReportDialog.svelte";
  import VersionsDialog from "../dialogs/VersionsDialog.svelte";
  import BlockDialog from "../blocks/BlockDialog.svelte";
  import RemindMenu from "../later/RemindMenu.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isEmbedded } from "../lib/page/host.js";
  import { t } from "../lib/settings/language.svelte.js";
  import EmojiPicker from "../parts/EmojiPicker.svelte";
  import DeleteDialog from "./DeleteDialog.svelte";
  import type { MessageActions } from "./Message.svelte";
  import MessageMenu from "./MessageMenu.svelte";
  import Reactions from "./Reactions.svelte";
  import { asReaction } from "../team/emojinames.js";

  /** The menus and dialogs of one message. `onunread` is missing where messages can't be marked as unread. */
  let {
    opened = $bindable(),
    room,
    actions,
    threads = false,
    onunread,
  }: {
    opened: Opened | null;
    room: ListedRoom;
    actions: MessageActions;
    threads?: boolean;
    onunread?: ((line: MessageLine) => void) | undefined;
  } = $props();

  /** The button that has opened a dialog disappears with it, so its message takes the focus. */
  function onclose() {
    const message = opened?.anchor.closest("article");
    opened = null;
    void tick().then(() => document.activeElement === document.body && message?.focus({ preventScroll: true }));
  }

  export const close = onclose;

  /** The button of the menu or the picker closes it, too. */
  export function open(what: Opened["what"], line: MessageLine, anchor: HTMLElement) {
    opened = opened?.what === what && what !== "reactions" ? null : { what, line, anchor };
  }

  export function react(line: MessageLine, emoji: string) {
    chat.react(room.id, line, asReaction(emoji));
    onclose();
  }
</script>

{#if opened}
  {@const { what, line, anchor } = opened}
  {#if what === "picker"}<EmojiPicker {anchor} label={t.react} {onclose} onpick={(emoji) => react(line, emoji)} />
  {:else if what === "menu"}<MessageMenu
      {line}
      {room}
      {anchor}
      {actions}
      {threads}
      {onclose}
      onunread={onunread && (() => onunread(line))}
      onopen={(what) => (opened = { what, line, anchor })}
    />
  {:else if what === "delete"}<DeleteDialog {line} room={room.id} {onclose} />
  {:else if what === "forward"}<ForwardDialog {line} from={room.id} {onclose} />
  {:else if what === "report"}<ReportDialog {line} {room} {onclose} />
  {:else if isEmbedded && what === "block"}<BlockDialog user={line.from} {onclose} />
  {:else if what === "reactions"}<Reactions {line} room={room.id} {anchor} {onclose} />
  {:else if !isEmbedded && what === "remind"}<RemindMenu {room} seq={line.seq} {anchor} {onclose} />
  {:else}<VersionsDialog {line} {room} {onclose} />{/if}
{/if}
