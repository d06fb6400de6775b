<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { tick } from "svelte";
  import BlockItem from "../blocks/BlockItem.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { mayEdit } from "../lib/messages/editing.js";
  import { hidePreviews } from "../lib/messages/unfurlers.js";
  import { isConversation, isNotices, isReadOnly } from "../lib/rooms/conversations.js";
  import { isEmbedded } from "../lib/page/host.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import { isSystemIn } from "../lib/people/profiles.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { settings } from "../lib/settings/settings.svelte.js";
  import { hasLinks, hidesPreviews } from "../lib/messages/unfurls.js";
  import { mayPin } from "../lib/rooms/permissions.js";
  import Icon from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/later.js";
  import type { MessageActions } from "./Message.svelte";
  import { quickEmoji } from "../team/emoji.svelte.js";
  import EmojiSign from "../team/EmojiSign.svelte";

  let {
    line,
    room,
    anchor,
    actions,
    threads,
    onclose,
    onunread,
    onopen,
  }: {
    line: MessageLine;
    room: ListedRoom;
    anchor: HTMLElement;
    actions: MessageActions;
    threads: boolean;
    onclose: () => void;
    onunread?: (() => void) | undefined;
    onopen: (what: "picker" | "delete" | "forward" | "versions" | "report" | "block" | "reactions" | "remind") => void;
  } = $props();
  const moderates = $derived(!isConversation(room) && (room.role === "admin" || room.role === "owner"));
  const readOnly = $derived(isReadOnly(room));
  /** After a long press, the menu also has what a pointer finds above the message. */
  const isWhole = $derived(!readOnly && !anchor.matches("button"));

  const isEditable = $derived(mayEdit(line, chat.me?.id, room));
  const isPinnable = $derived(mayPin(room) && room.durability === "durable" && !!chat.pins.of(room.id));
  const pinned = $derived(chat.pins.has(room.id, line.seq));
  const saved = $derived(settings.isSaved(room.id, line.seq));

  // The menu closes last: afterwards it has no message.
  function save() {
    if (!saved) chat.tell(t.savedForLater);
    settings.setSaved(room.id, line.seq, !saved);
    onclose();
  }

  /** The menu closes first: it gives the focus back, which the action may want. */
  async function begin(action: ((line: MessageLine) => void) | undefined) {
    const chosen = line;
    onclose();
    await tick();
    action?.(chosen);
  }

  function pin() {
    chat.pins.toggle(room.id, line.seq).catch(chat.tellError);
    onclose();
  }

  function copy() {
    void chat.copy(`${location.origin}${location.pathname}${roomHref(room.id, line.seq)}`, t.linkCopied);
    onclose();
  }
</script>

<Popover {anchor} label={t.more} {onclose}>
  {#if isWhole}
    <div class="quick">
      {#each quickEmoji().slice(0, 5) as emoji (emoji)}<button
          class="icon-button"
          role="menuitem"
          type="button"
          aria-label={t.reactWith(emoji)}
          onclick={() => actions.react(line, emoji)}
        >
          <EmojiSign {emoji} />
        </button>{/each}
      <button class="icon-button" role="menuitem" type="button" aria-label={t.react} onclick={() => onopen("picker")}>
        <Icon name="react" />
      </button>
    </div>
    <hr />
    {#if actions.reply}<button class="item" role="menuitem" type="button" onclick={() => begin(actions.reply)}>
        <Icon name="reply" />{t.reply}
      </button>{/if}
    {#if threads}<button class="item" role="menuitem" type="button" onclick={() => begin(actions.thread)}>
        <Icon name="thread" />{t.replyInThread}
      </button>{/if}
    {#if isEditable}<button class="item" role="menuitem" type="button" onclick={() => begin(actions.edit)}>
        <Icon name="edit" />{t.edit}
      </button>{/if}
  {/if}
  {#if !isEmbedded}<button class="item" role="menuitem" type="button" onclick={copy}><Icon name="link" />{t.copyLink}</button>{/if}
  {#if line.text}<button
      class="item"
      role="menuitem"
      type="button"
      onclick={() => {
        void chat.copy(line.text);
        onclose();
      }}
    >
      <Icon name="copy" />{t.copyText}
    </button>{/if}
  {#if !isEmbedded}
    <button class="item" role="menuitem" type="button" onclick={() => onopen("forward")}><Icon name="forward" />{t.forward}</button>
    <button class="item" role="menuitem" type="button" onclick={save}>
      <Icon name={saved ? "bookmarked" : "bookmark"} />{saved ? t.removeSaved : t.saveForLater}
    </button>
    {#if room.durability === "durable" && !chat.me?.external}<button
        class="item"
        role="menuitem"
        type="button"
        aria-haspopup="menu"
        onclick={() => onopen("remind")}
      >
        <Icon name="clock" />{words.remindMe}
      </button>{/if}
  {/if}
  {#if isPinnable}<button class="item" role="menuitem" type="button" onclick={pin}>
      <Icon name={pinned ? "unpin" : "pin"} />{pinned ? t.unpin : t.pin}
    </button>{/if}
  {#if line.reactions.length}<button class="item" role="menuitem" type="button" onclick={() => onopen("reactions")}>
      <Icon name="smile" />{t.whoReacted}
    </button>{/if}
  {#if line.versions.length || (line.isEdited && room.durability === "durable")}<button
      class="item"
      role="menuitem"
      type="button"
      onclick={() => onopen("versions")}
    >
      <Icon name="history" />{t.editHistory}
    </button>{/if}
  {#if !readOnly && isEditable && hasLinks(line.text) && !room.encrypted && room.durability === "durable"}
    {@const isHidden = hidesPreviews(line.body)}
    <button
      class="item"
      role="menuitem"
      type="button"
      onclick={() => {
        hidePreviews(room.id, line, !isHidden);
        onclose();
      }}
    >
      <Icon name="picture" />{isHidden ? t.showPreviews : t.hidePreviews}
    </button>
  {/if}
  {#if onunread}<button class="item" role="menuitem" type="button" onclick={onunread}><Icon name="unread" />{t.markUnread}</button>{/if}
  {#if line.from !== chat.me?.id && !isNotices(room) && !isSystemIn(room, line.from)}<button
      class="item"
      role="menuitem"
      type="button"
      onclick={() => onopen("report")}
    >
      <Icon name="flag" />{t.reportMessage}
    </button>{/if}
  {#if isEmbedded}<BlockItem {room} user={line.from} onclick={() => onopen("block")} />{/if}
  {#if !readOnly && (line.from === chat.me?.id || moderates)}<button
      class="item danger"
      role="menuitem"
      type="button"
      onclick={() => onopen("delete")}
    >
      <Icon name="trash" />{t.delete}
    </button>{/if}
</Popover>

<style>
  .quick {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    font:
      var(--text-xxl) / 1 var(--emoji),
      var(--font);
  }
</style>
