<script lang="ts">
  import { bodyOf, mentionsOf, threadOf, type Entry } from "@rookery/sdk";
  import Quoted from "../later/Quoted.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { gist, gistOf } from "../lib/messages/gist.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { isOnlyNote } from "../lib/rooms/conversations.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import { threadDrafts } from "../drafts/threads.svelte.js";
  import Count from "../list/Count.svelte";
  import Avatar from "../parts/Avatar.svelte";
  import DraftMark from "../drafts/DraftMark.svelte";
  import Icon from "../parts/Icon.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { words } from "../texts/attention.js";
  import type { Item } from "./items.js";

  /** The content of an item's button. */
  let { item }: { item: Item } = $props();
  const { kind, room, count = 0, isNew, reminder } = $derived(item);
  const present = (listed?: Entry): Entry | undefined =>
    listed && (chat.messages.now(room.id, listed) ?? { ...listed, body: {}, masked: "deleted" });
  /** A reaction is no message. */
  const entry = $derived(kind === "reaction" ? item.entry : present(item.entry));
  const target = $derived(present(item.target));
  const drafted = $derived(kind === "draft" ? chat.log(room.id).quotation(item.seq!) : undefined);
  const from = $derived(kind === "invitation" ? room.invited_by?.id : (entry ?? drafted)?.from);
  const profile = $derived(kind === "invitation" ? room.invited_by && chat.person(room.invited_by) : from ? chat.profile(from) : undefined);
  /** Only their profile shows an erasure. */
  const rootAuthor = $derived(kind === "thread" ? target?.from : undefined);
  const remindsIn = $derived(reminder && chat.room(reminder.room));

  function textOf(message: Entry): string {
    if (isBlocked(message.from)) return words.authorBlocked;
    return message.masked === "erased" ? t.messageErased : message.masked ? t.messageDeleted : gistOf(message);
  }

  const [did, text] = $derived.by((): [string, string] => {
    const where = from && !room.peer ? words.inRoom(isolated(chat.title(room))) : "";
    switch (kind) {
      case "mention":
        return [
          mentionsOf(entry!).room && !mentionsOf(entry!).users.includes(chat.me?.id ?? "")
            ? words.mentionedEverybody(where)
            : words.mentioned(where),
          textOf(entry!),
        ];
      case "reply":
        return [words.replied(where), textOf(entry!)];
      case "thread":
        return [words.repliedInThread(where), textOf(entry!)];
      case "reaction":
        return [words.reacted(bodyOf(entry!, "reaction")?.emoji ?? "…", where), ""];
      case "invitation":
        return [from ? words.invites : "", words.invitationTo(isolated(chat.title(room)))];
      case "reminder":
        return [
          remindsIn && !isOnlyNote(reminder!.target, remindsIn, chat.me?.id) ? words.inRoom(isolated(chat.title(remindsIn))) : "",
          reminder!.note ?? "",
        ];
      case "room":
        return [
          where,
          (!count || (count === room.unread && room.last?.from !== chat.me?.id)) && room.last && !room.last.sealed
            ? textOf(room.last)
            : count
              ? words.newMessages(count)
              : "",
        ];
      case "draft":
        return [
          where,
          drafted === undefined
            ? t.moment
            : !drafted
              ? t.messageGone
              : drafted.masked
                ? t.messageDeleted
                : gist(drafted.text, drafted.files),
        ];
    }
  });
  /** Drafts are neither new nor done. */
  const isDone = $derived(!isNew && kind !== "draft");
  const at = $derived(kind === "room" ? room.last?.at : (reminder ?? entry)?.at);
  const root = $derived(kind === "thread" ? item.seq : entry && threadOf(entry));
  /** The server does not count the replies that the user has marked as unread. */
  const isUncounted = $derived(kind === "thread" && chat.threads.markOf(room.id, item.seq!) !== undefined);
</script>

{#if isNew}<span class="unseen">{words.isNew}</span>{/if}
<span class="face" class:done={isDone} {@attach !!from && watchOnScreen(from)}>
  {#if reminder}<Icon name="bell" />
  {:else if from}<Avatar
      name={profile?.display_name ?? ""}
      colour={profile?.colour ?? chat.colour(from)}
      avatar={profile?.avatar}
    />{:else}<RoomSign {room} size={room.peer || room.people ? "normal" : "small"} />{/if}
</span>
<span class="grow body" class:done={isDone} class:new={isNew}>
  <span class="who cut" dir="auto">
    {reminder ? words.reminder : kind === "invitation" && profile ? profile.display_name : from ? chat.author(from) : chat.title(room)}
  </span>
  <span class="soft about">{did}</span>
  {#if target}<span class="target soft cut" dir="auto" {@attach !!rootAuthor && watchOnScreen(rootAuthor)}>{textOf(target)}</span>{/if}
  {#if text}<span class="text" dir="auto">
      {kind === "room" && !count && room.last?.from === chat.me?.id ? `${t.you}: ${isolated(text)}` : text}
    </span>{/if}
  {#if reminder?.target}<span class="about"><Quoted room={reminder.room} seq={reminder.target} /></span>{/if}
  <span class="end soft">
    {#if kind === "draft" || (root && threadDrafts.has(room.id, root))}<DraftMark />{/if}
    {#if at}<span class="tiny">{shortMoment(at)}</span>{/if}
    {#if count && !isUncounted}<Count {count} label={t.unread} isForMe />{:else if isNew}<span class="dot"></span>{/if}
  </span>
</span>

<style>
  .face {
    display: grid;
    place-items: center;
    flex: none;
    width: 36px;
    height: 36px;
  }
  .body {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    column-gap: var(--s2);
  }
  .about,
  .target,
  .text {
    grid-column: 1 / -1;
    overflow-wrap: anywhere;
  }
  .who {
    font-size: 0.875rem;
    font-weight: 650;
  }
  .new .text {
    font-weight: 550;
  }
  .face.done {
    opacity: 0.6;
  }
  .body.done {
    color: var(--soft);
  }
  .done .who {
    font-weight: 450;
  }
  .done .text {
    font-size: var(--text-m);
    -webkit-line-clamp: 1;
    line-clamp: 1;
  }
  .target {
    margin-block: 2px;
    padding-inline-start: var(--s2);
    border-inline-start: 2px solid var(--line);
  }
  .text {
    display: -webkit-box;
    overflow: hidden;
    font-size: var(--text-l);
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
  }
  .end {
    display: flex;
    grid-area: 1 / 2;
    align-items: center;
    gap: var(--s2);
  }
  .dot {
    width: 0.625rem;
    height: 0.625rem;
    margin: 0.3125rem;
    border-radius: 50%;
    background: var(--accent);
    forced-color-adjust: none;
  }
</style>
