<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { clockTime, t } from "../lib/settings/language.svelte.js";
  import { countJoins } from "../lib/timeline/joins.js";
  import { isByAdministrator, splitSentence, type EventsLine, type Happening, type RoomEvent } from "../lib/timeline/lines.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { countTexts } from "../texts/counts.js";

  let { line, room }: { line: EventsLine; room: string } = $props();

  /** Names in one sentence. */
  const NAMED = 3;
  const name = (user: string) => isolated(chat.name(user));
  const worded = (what: Happening): Happening =>
    what.type === "archived" && chat.room(room)?.external_id ? { ...what, type: "closed" } : what;
  // Guests and customers can't load the profile of an administrator who is not in their room.
  const describe = ({ what, from }: RoomEvent) => t.happened(worded(what), from, name, !chat.isRestricted || !!chat.profile(from));
  const is = (event: RoomEvent, change: string) => event.what.type === "membership" && event.what.change === change;
  const who = (event: RoomEvent) => (event.what.type === "membership" ? event.what.user : "");
  const hidesMessage = ({ what }: RoomEvent) => what.type === "remark" && what.hidesMessage;
  const events = $derived(countJoins(line.events.filter((event) => !hidesMessage(event))));
  /** Why messages are hidden here: each reason once. */
  const reasons = $derived(new Set(line.events.filter(hidesMessage).map(describe)));

  /** Joins and leaves in one sentence each, if there are several; everything else in its own words. */
  const told = $derived.by(() => {
    const sentences: { seq: number; parts: [string, string, string]; href?: string }[] = [];
    for (let at = 0; at < events.length;) {
      const event = events[at]!;
      const change = ["joined", "left"].find((one) => is(event, one));
      let end = at + 1;
      while (change && end < events.length && is(events[end]!, change)) end += 1;
      const users = [...new Set(events.slice(at, end).map(who).filter(Boolean))];
      const unnamed = events.slice(at, end).reduce((sum, { count = 0 }) => sum + count, 0);
      const tell = change === "joined" ? t.joinedTogether : t.leftTogether;
      const listed = events.slice(at, end).find(({ count }) => !count);
      const named =
        users.length > 1 ? tell(users.slice(0, NAMED).map(name), Math.max(0, users.length - NAMED)) : listed && describe(listed);
      const counted = unnamed && (change === "joined" ? countTexts.countedJoins : countTexts.countedLeaves)(unnamed);
      const text = [named, counted].filter(Boolean).join(" · ");
      sentences.push({
        seq: event.seq,
        parts: splitSentence(text, event.what),
        ...(event.what.type === "pin" && { href: roomHref(room, event.what.seq) }),
      });
      at = end;
    }
    return sentences;
  });
  const at = $derived(line.events.at(-1)!.at);
  const standsOut = $derived(isByAdministrator(line.events[0]!.what));
</script>

<!-- One element, because the list measures one for each line. -->
<div>
  {#if told.length}
    <p class="soft clipped" class:stands-out={standsOut}>
      {#if standsOut}<span class="sign"><Icon name="admin" size={16} /></span>{/if}
      {#each told as { seq, parts: [text, written, after], href }, index (seq)}{index ? " · " : ""}{#if href}<a {href} tabindex="-1">
            {text}
          </a>{:else}<span>
            {text}{#if written}<bdi>{written}</bdi>{after}{/if}
          </span>{/if}{/each} <time datetime={new Date(at).toISOString()}>{clockTime(at)}</time>
    </p>
  {/if}
  {#each reasons as reason (reason)}<p class="reason"><span class="sign"><Icon name="lock" size={16} /></span>{reason}</p>{/each}
</div>

<style>
  p {
    padding: var(--s1) var(--s4) var(--s1) calc(var(--gutter) + var(--s3));
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
  .stands-out {
    position: relative;
    padding-block: var(--s2);
    border-block: 2px solid var(--page);
    border-radius: var(--radius-l);
    background: var(--warn-wash);
    color: var(--warn);
  }
  .sign {
    position: absolute;
    top: 10px;
    left: calc(var(--gutter) - 26px);
  }
  .reason {
    position: relative;
  }
  .reason .sign {
    top: 6px;
    color: var(--soft);
  }
  /* Without a frame, a topic such as "x · Ada left" would read as two events. */
  bdi {
    padding: 0 var(--s1);
    border: 1px solid var(--line);
    border-radius: 4px;
    background: var(--side);
    color: var(--ink);
  }
  a {
    color: inherit;
    text-decoration: none;
  }
  a:hover {
    text-decoration: underline;
  }
  time {
    margin-inline-start: var(--s1);
    font-size: var(--text-s);
    white-space: nowrap;
  }
</style>
