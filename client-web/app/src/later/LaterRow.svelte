<script lang="ts">
  import { textOf, threadOf, type ScheduledItem } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { gist } from "../lib/messages/gist.js";
  import { isOnlyNote } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words as attention } from "../texts/attention.js";
  import { words } from "../texts/later.js";
  import { entryOf, obstacleOf } from "./messages.js";
  import Quoted from "./Quoted.svelte";
  import { when, whyNotSent, withZone } from "./wording.js";

  /** The content of an item's button. */
  let { item }: { item: ScheduledItem } = $props();
  const room = $derived(chat.room(item.room));
  const isMessage = $derived(item.type === "message");
  const title = $derived(!isMessage && isOnlyNote(item.target, room, chat.me?.id) ? attention.reminder : room ? chat.title(room) : t.aRoom);
  const text = $derived(isMessage ? gist(textOf(entryOf(item))) : item.note);
  const obstacle = $derived(item.state === "waiting" && obstacleOf(item));
  const look = $derived(obstacle ? "failed" : item.state);
  const status = $derived.by(() => {
    if (obstacle) return `${words.blockedAt(when(item.at))} ${words.blockedBy[obstacle]}`;
    switch (item.state) {
      case "failed":
        return `${words.wasFor(when(item.at))} ${t.notSentBecause(whyNotSent(item.error?.code))}`;
      case "sending":
        return words.sending;
      case "due":
        return words.dueSince(when(item.at));
      default:
        return item.repeat
          ? words.nextTime(words.repeats[item.repeat.every], when(item.at))
          : (isMessage ? words.scheduledFor : words.reminderFor)(when(item.at));
    }
  });
</script>

<span class="sign {look}"><Icon name={look === "failed" ? "warn" : isMessage ? "send" : "bell"} size={16} /></span>
<span class="grow">
  <span class="cut">
    <strong><bdi>{title}</bdi></strong>{#if threadOf(entryOf(item)) !== null}<span class="soft">{` · ${t.thread}`}</span>{/if}
  </span>
  {#if text}<span class="text" dir="auto">{text}</span>{/if}
  {#if !isMessage && item.target}<Quoted room={item.room} seq={item.target} />{/if}
  <span class="status tiny {look}" title={withZone(item.at)}>{status}</span>
</span>

<style>
  .sign {
    display: grid;
    place-items: center;
    flex: none;
    width: 36px;
    height: 36px;
    border-radius: 50%;
    background: var(--press);
    color: var(--soft);
  }
  .sign.due {
    background: var(--accent);
    color: var(--accent-ink);
  }
  .sign.failed {
    background: var(--danger-wash);
    color: var(--danger);
  }
  .text {
    display: -webkit-box;
    overflow: hidden;
    font-size: var(--text-l);
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 4;
    line-clamp: 4;
  }
  .status {
    display: block;
    margin-top: 2px;
    color: var(--soft);
  }
  .status.due {
    color: var(--ink);
    font-weight: 600;
  }
  .status.failed {
    color: var(--danger);
  }
</style>
