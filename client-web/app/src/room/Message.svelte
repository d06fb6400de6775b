<script lang="ts" module>
  import type { FileInfo } from "@rookery/sdk";
  import type { MessageLine } from "../lib/timeline/lines.js";

  /** What one can do with a message. `anchor`: the button that was pressed. */
  export interface MessageActions {
    react(line: MessageLine, emoji: string): void;
    /** Shows its menu, the emoji to react with, or who has reacted. */
    open(what: "menu" | "picker" | "reactions", line: MessageLine, anchor: HTMLElement): void;
    /** Missing in a thread, where everything answers its first message, and where the user may not post. */
    reply?(line: MessageLine): void;
    thread?(line: MessageLine): void;
    edit(line: MessageLine): void;
    /** Shows a picture or video over the whole window. */
    view(line: MessageLine, file: FileInfo): void;
  }
</script>

<script lang="ts">
  import { noticeOf, NOTICES_BOT } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { pageRendering } from "../embed/rendering.svelte.js";
  import Files from "../files/Files.svelte";
  import NoticeDetails from "../later/NoticeDetails.svelte";
  import { badgeOf } from "../lib/messages/author.js";
  import { foreignPictures, leadOf } from "../lib/messages/cards.js";
  import { chat } from "../lib/chat.svelte.js";
  import { mayEdit } from "../lib/messages/editing.js";
  import { hidePreviews, unfurlerOf } from "../lib/messages/unfurlers.js";
  import { threadDrafts } from "../drafts/threads.svelte.js";
  import { claimsOf } from "../lib/messages/claims.js";
  import { conventionsOf } from "../lib/messages/conventions.js";
  import { continuesInCode, cutOffNote } from "../lib/messages/cutoff.js";
  import { isReadOnly } from "../lib/rooms/conversations.js";
  import { isolated, isRightToLeft } from "../lib/markup/direction.js";
  import { gistOfLine, noticeIn } from "../lib/messages/gist.js";
  import { isEmbedded } from "../lib/page/host.js";
  import { bareTime, clockTime, t, wholeMoment } from "../lib/settings/language.svelte.js";
  import type { Quotation } from "../lib/timeline/log.svelte.js";
  import { abridged } from "../lib/messages/abridged.js";
  import { whileOnScreen } from "../lib/timeline/onscreen.js";
  import { PAGE_CONTENT } from "../lib/timeline/pointing.js";
  import { longPress } from "../lib/input/press.js";
  import { isSystemIn } from "../lib/people/profiles.js";
  import { linkedRooms } from "../lib/markup/roomtags.js";
  import { adminHref, roomHref } from "../lib/navigation/route.svelte.js";
  import { hasLinks, hidesPreviews, NOTHING, unquoted } from "../lib/messages/unfurls.js";
  import Avatar from "../parts/Avatar.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Icon from "../parts/Icon.svelte";
  import Logo from "../parts/Logo.svelte";
  import Markup from "../parts/Markup.svelte";
  import { isOption, readPoll } from "../polls/poll.js";
  import Poll from "../polls/Poll.svelte";
  import { quickEmoji } from "../team/emoji.svelte.js";
  import EmojiSign from "../team/EmojiSign.svelte";
  import { groupsOf } from "../team/groups.js";
  import JoinCall from "../team/JoinCall.svelte";
  import Cards from "./Cards.svelte";
  import DeliveryNotes from "./DeliveryNotes.svelte";
  import LinkPreviews from "./LinkPreviews.svelte";
  import SenderAvatar from "./SenderAvatar.svelte";
  import StreamFooter from "./StreamFooter.svelte";
  import ThreadLink from "./ThreadLink.svelte";

  /** `active`: the pointer or the keyboard is at this message, so that its buttons are there. */
  let {
    line,
    room,
    active,
    found = false,
    quotation = null,
    threads = false,
    isPreview = false,
    readers,
    actions,
  }: {
    line: MessageLine;
    room: string;
    active: boolean;
    found?: boolean;
    quotation?: Quotation | null;
    actions: MessageActions;
    /** Whether a thread can begin here. */
    threads?: boolean;
    /** In a room that the user has not joined, no message is active, and the Tab key stops at all links. */
    isPreview?: boolean;
    /** Who has read the user's messages up to this one. */
    readers?: string[] | undefined;
  } = $props();
  const hasDraft = $derived(threads && threadDrafts.has(room, line.seq));

  let article: HTMLElement;
  const me = $derived(chat.me?.id ?? "");
  const author = $derived(chat.profile(line.from));
  const isSystem = $derived(isSystemIn(chat.room(room), line.from));
  const { cards, sender, account, command } = $derived(claimsOf(author, line.sent, line.body));
  const name = $derived(sender?.name || chat.name(line.from));
  const via = $derived(account && t.via(isolated(account)));
  const byPage = isEmbedded
    ? pageRendering(
        () => room,
        () => line,
      )
    : null;
  const poll = $derived(line.votes && !line.masked && !line.unfinished && !byPage?.show ? readPoll(line.sent, line.text) : null);
  const reactions = $derived(poll ? line.reactions.filter(({ emoji }) => !isOption(poll, emoji)) : line.reactions);
  const call = $derived(line.body["call"] ?? conventionsOf(line)["call"]);
  const wasUnfinished = untrack(() => !!line.unfinished);
  const note = $derived(cutOffNote(line.body));
  const progress = $derived(line.unfinished ? "growing" : note ? "cut_off" : undefined);
  const textProgress = $derived(progress ?? (continuesInCode(line.body, line.text) ? "cut_off" : undefined));
  const mayHavePreviews = $derived(!progress && !cards.length && !byPage?.show && !hidesPreviews(line.body) && hasLinks(line.text));
  /** What its previews and pictures depend on; empty if it can't have any. The server reads only stored messages. */
  const subject = $derived.by(() => {
    const all = [mayHavePreviews ? line.text : "", ...(sender ? foreignPictures(sender, cards) : [])].join("\n").trim();
    return all && !line.masked && !line.unfinished && !chat.room(room)?.encrypted && chat.room(room)?.durability === "durable" ? all : "";
  });
  const unfurler = $derived(unfurlerOf(room));
  const unfurled = $derived(subject ? unfurler.of(line.seq, subject) : NOTHING);
  const previews = $derived(mayHavePreviews ? unquoted(unfurled.previews, line.text) : []);
  const seq = $derived(line.seq);
  const watched = $derived(subject && chat.started ? watch(seq, subject) : undefined);
  const isForMe = $derived(line.from !== me && !line.masked && (line.mentions.room || line.mentions.users.includes(me)));
  /** Only the active message has places where the Tab key stops. */
  const stop = $derived(active || isPreview ? 0 : -1);
  const notice = $derived(noticeIn(line.entry));
  const readOnly = $derived(isReadOnly(chat.room(room)));
  const isEditable = $derived(mayEdit(line, me, chat.room(room)));
  const showsWho = longPress((anchor) => actions.open("reactions", line, anchor));
  /** The menu of a long press has all actions, so the buttons would only cover text. */
  let wasPressed = $state(false);
  const showsActions = longPress((anchor) => {
    if (line.unfinished) return;
    wasPressed = true;
    if (!line.masked) actions.open("menu", line, anchor);
  }, `a, video, audio, .reactions, .tools, .stream, ${PAGE_CONTENT} :is(input, textarea, select, button)`);
  $effect(() => void (active || (wasPressed = false)));

  function watch(seq: number, subject: string) {
    return whileOnScreen(() => unfurler.watch(seq, subject));
  }

  /** The button disappears with the previews, so the keyboard goes to the message. */
  function onhide() {
    hidePreviews(room, line, true);
    article.focus({ preventScroll: true });
  }
</script>

{#snippet face()}
  {#if line.from === NOTICES_BOT}<Logo size={36} />
  {:else if sender}<SenderAvatar user={line.from} {name} emoji={sender.emoji} picture={unfurled.pictures.get(sender.picture)} />
  {:else}<Avatar {name} colour={chat.colour(line.from)} avatar={author?.avatar} picture={author?.picture} />{/if}
{/snippet}
{#snippet footer()}<StreamFooter {room} unfinished={line.unfinished} {note} />{/snippet}
{#snippet named()}<strong class="name" dir="auto">{name}</strong>{/snippet}
{#snippet time()}<time class="soft" datetime={new Date(line.at).toISOString()} title={wholeMoment(line.at)}>
    {clockTime(line.at)}
  </time>{/snippet}

<article
  class:heading={line.heading}
  class:own={line.from === me}
  class:system={isSystem}
  class:active
  class:found
  class:for-me={isForMe}
  data-seq={line.seq || undefined}
  aria-busy={line.unfinished && true}
  tabindex="-1"
  aria-label={[name, badgeOf(author), via, clockTime(line.at)].filter(Boolean).join(", ")}
  bind:this={article}
  {@attach watched}
  {@attach showsActions}
>
  <div class="gutter">
    {#if isSystem}<Icon name="info" size={16} />
    {:else if line.heading && isEmbedded}{@render face()}
    {:else if line.heading}<button
        class="who"
        type="button"
        tabindex={stop}
        aria-label={t.seeProfile(name)}
        onclick={(event) => chat.showProfile(line.from, event.currentTarget)}
      >
        {@render face()}
      </button>
    {:else}<time class="soft" datetime={new Date(line.at).toISOString()}>{bareTime(line.at)}</time>{/if}
  </div>
  <div class="content clipped">
    {#if isSystem}
      <p class="head soft tiny">{@render named()} {@render time()}</p>
    {:else if line.heading}
      <p class="head">
        {#if isEmbedded}{@render named()}{:else}<button
            class="who"
            type="button"
            tabindex={stop}
            onclick={(event) => chat.showProfile(line.from, event.currentTarget)}
          >
            {@render named()}
          </button>{/if}
        <AccountBadge profile={author} />{#if via}{" "}<span class="via soft tiny">{via}</span>{/if}
        {@render time()}
      </p>
    {/if}
    {#if command && !line.masked}<p class="used soft">{t.usedCommand(isolated(chat.name(command.user)), command.name)}</p>{/if}
    {#if line.replyTo !== null}
      <!-- The icon and the background tell it from a quotation in the text, which can name anybody. -->
      <a class="quoted" href={roomHref(room, line.replyTo)} tabindex={stop}>
        <Icon name="reply" size={14} />
        <span class="cut">
          <span class="unseen">{t.inReplyTo}</span>{#if quotation}<strong dir="auto">{chat.author(quotation.from)}</strong>
            <span dir="auto">{quotation.masked ? t.messageDeleted : gistOfLine(quotation)}</span>{:else}{t.originalMissing}{/if}
        </span>
      </a>
    {/if}
    {#if line.masked}<p class="masked">{line.masked === "deleted" ? t.messageDeleted : t.messageErased}</p>
    {:else if notice}
      <p class="text">
        {notice}
        {#if noticeOf(line.entry)?.type === "report"}<a href={adminHref("reports")} tabindex={stop}>{t.openReports}</a>{/if}
      </p>
      {#if !isEmbedded}<NoticeDetails entry={line.entry} {stop} />{/if}
    {:else}
      {#if byPage?.show}<div {@attach byPage.show}></div>
      {:else if poll}<Poll
          {poll}
          {line}
          {room}
          {stop}
          mayVote={!readOnly && !isPreview}
          onreactions={(anchor) => actions.open("reactions", line, anchor)}
        />
      {:else if cards.length}<Cards
          lead={leadOf(line.body)}
          {cards}
          pictures={unfurled.pictures}
          mentions={line.mentions}
          {stop}
        />{#if line.isEdited}<p class="soft tiny">{t.edited}</p>{/if}
      {:else if line.text || line.isEdited}<div class="text" dir="auto">
          <Markup
            text={line.text}
            mentions={line.mentions}
            groups={groupsOf(line.sent)}
            rooms={linkedRooms(line.sent)}
            {stop}
            progress={textProgress}
            remark={line.isEdited ? t.edited : ""}
          />
        </div>{/if}
      {#if !isEmbedded && call}<JoinCall {call} {stop} />{/if}
      {#if line.files.length}<Files
          files={line.files}
          place={{ room, seq: line.seq }}
          {stop}
          onopen={(file) => actions.view(line, file)}
        />{/if}
      {#if previews.length}<LinkPreviews {previews} {stop} onhide={isEditable && !readOnly ? onhide : undefined} />{/if}
    {/if}
    {#if progress}{@render footer()}{/if}
    {#if reactions.length}
      <ul class="reactions" aria-label={t.reactions}>
        {#each reactions as reaction (reaction.emoji)}
          <li>
            <button
              type="button"
              tabindex={stop}
              aria-pressed={reaction.users.includes(me)}
              title={abridged(reaction.users, 30, (user) => chat.name(user), t.andMore, reaction.others)}
              onclick={(event) => (readOnly ? actions.open("reactions", line, event.currentTarget) : actions.react(line, reaction.emoji))}
              {@attach showsWho}
            >
              <EmojiSign emoji={reaction.emoji} />
              <span>{reaction.users.length + (reaction.others ?? 0)}{line.entry.reactions_truncated ? "+" : ""}</span>
            </button>
          </li>
        {/each}
      </ul>
    {/if}
    {#if !isEmbedded && threads && (line.thread || hasDraft)}<ThreadLink
        {room}
        {line}
        {hasDraft}
        {stop}
        onclick={() => actions.thread?.(line)}
      />{/if}
    {#if line.from === me && !line.masked}<DeliveryNotes {line} {room} {readers} />{/if}
    {#if wasUnfinished && !progress}{@render footer()}{/if}
  </div>
  {#if active && !line.masked && !wasPressed}
    <div class="tools" class:left={isRightToLeft(line.text)}>
      {#if !readOnly}
        {#each quickEmoji().slice(0, 3) as emoji (emoji)}
          <button class="icon-button small quick" type="button" aria-label={t.reactWith(emoji)} onclick={() => actions.react(line, emoji)}>
            <EmojiSign {emoji} />
          </button>
        {/each}
        <button
          class="icon-button small"
          type="button"
          aria-label={t.react}
          title={t.react}
          onclick={(event) => actions.open("picker", line, event.currentTarget)}
        >
          <Icon name="react" />
        </button>
        {#if actions.reply}<button
            class="icon-button small"
            type="button"
            aria-label={t.reply}
            title={t.reply}
            onclick={() => actions.reply?.(line)}
          >
            <Icon name="reply" />
          </button>{/if}
        {#if threads}<button
            class="icon-button small"
            type="button"
            aria-label={t.thread}
            title={t.replyInThread}
            onclick={() => actions.thread?.(line)}
          >
            <Icon name="thread" />
          </button>{/if}
        {#if isEditable}<button
            class="icon-button small"
            type="button"
            aria-label={t.edit}
            title={t.edit}
            onclick={() => actions.edit(line)}
          >
            <Icon name="edit" size={16} />
          </button>{/if}
      {/if}
      <button
        class="icon-button small"
        type="button"
        aria-label={t.more}
        title={t.more}
        aria-haspopup="menu"
        onclick={(event) => actions.open("menu", line, event.currentTarget)}
      >
        <Icon name="more" />
      </button>
    </div>
  {/if}
</article>

<style>
  article {
    display: grid;
    grid-template-columns: var(--gutter) minmax(0, 1fr);
    column-gap: var(--s3);
    padding: var(--message-gap) var(--s4) var(--message-gap) 0;
    line-height: var(--leading);
  }
  article.heading {
    padding-top: var(--group-gap);
  }
  article:focus-visible {
    outline-offset: -2px;
  }
  .active {
    position: relative;
    background: var(--hover);
  }
  .for-me {
    position: relative;
  }
  .for-me::before {
    content: "";
    position: absolute;
    inset: 3px auto 3px 0;
    width: 3px;
    border-radius: 2px;
    background: var(--away);
  }
  /* The frame reaches into the column of the pictures, where nothing that a user writes can be. The transparent border is its margin. */
  article.system {
    --lower: calc(var(--radius-l) + var(--s1));
    grid-template-columns: auto minmax(0, 1fr);
    column-gap: var(--s2);
    padding: var(--s2) var(--s3);
    border: solid transparent;
    border-width: var(--group-gap) var(--s4) var(--s1);
    border-radius: calc(var(--radius-l) + var(--s4)) / calc(var(--radius-l) + var(--group-gap)) calc(var(--radius-l) + var(--group-gap))
      var(--lower) var(--lower);
    background: var(--accent-wash) padding-box;
  }
  .system .gutter {
    color: var(--accent);
  }
  .found {
    animation: found 2.2s ease-in;
  }
  @keyframes found {
    0%,
    60% {
      background: var(--found);
    }
  }
  .gutter {
    --avatar: var(--author);
    display: flex;
    justify-content: flex-end;
  }
  .gutter time {
    visibility: hidden;
    font-size: 0.6875rem;
    line-height: calc(var(--text-l) * var(--leading));
    font-variant-numeric: tabular-nums;
  }
  .active .gutter time {
    visibility: visible;
  }
  .head {
    line-height: var(--name-leading);
    margin-bottom: 1px;
  }
  .head time {
    margin-inline-start: var(--s1);
    font-size: var(--text-s);
  }
  .who {
    height: fit-content;
    padding: 0;
    border: 0;
    background: none;
    text-align: start;
  }
  .gutter .who {
    display: flex;
  }
  .who:hover .name {
    text-decoration: underline;
  }
  .name {
    font-weight: 650;
    overflow-wrap: anywhere;
  }
  .via {
    overflow-wrap: anywhere;
  }
  .used {
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
  .text {
    max-width: var(--measure);
  }
  .masked {
    color: var(--soft);
    font-style: italic;
  }
  .quoted {
    display: flex;
    align-items: center;
    gap: var(--s1);
    max-width: min(100%, var(--measure));
    width: fit-content;
    margin: 2px 0;
    padding: 1px var(--s2);
    border-radius: var(--radius);
    background: var(--side);
    color: var(--soft);
    font-size: var(--text-m);
    text-decoration: none;
  }
  .quoted strong {
    font-weight: 600;
    color: var(--ink);
  }
  .quoted:hover {
    background: var(--accent-wash);
    color: var(--ink);
  }
  .reactions {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1);
    padding: var(--s1) 0;
  }
  .reactions button {
    min-height: 26px;
    padding: 0 var(--s2);
    border: 1px solid var(--line);
    border-radius: 13px;
    background: var(--raised);
    font-size: var(--text-m);
    transition: background-color var(--quick);
  }
  .reactions button:hover {
    border-color: var(--line-strong);
  }
  .reactions button[aria-pressed="true"] {
    border-color: var(--accent);
    background: var(--accent-wash);
  }
  .reactions span {
    font-variant-numeric: tabular-nums;
    font-weight: 550;
  }
  .tools {
    position: absolute;
    z-index: 1;
    top: -16px;
    right: var(--s2);
    display: flex;
    padding: 2px;
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    background: var(--raised);
    box-shadow: 0 2px 8px rgb(0 0 0 / 8%);
  }
  /* Such a text begins at the right. */
  .tools.left {
    right: auto;
    left: calc(var(--gutter) + var(--s3));
  }
  .heading .tools.left {
    top: -26px;
  }
  /* Whoever copies messages gets names, times and texts. */
  .gutter,
  .reactions,
  .tools {
    -webkit-user-select: none;
    user-select: none;
    -webkit-touch-callout: none;
  }
  .head .who {
    -webkit-user-select: text;
    user-select: text;
  }
  .quick {
    font:
      var(--text-l) / 1 var(--emoji),
      var(--font);
  }
  @media (forced-colors: active) {
    .system {
      outline: 1px solid;
      outline-offset: -3px;
    }
    .for-me::before {
      background: Highlight;
    }
    .found {
      outline: 2px solid Highlight;
      outline-offset: -2px;
    }
  }
  @media (max-width: 45em) {
    article {
      padding-right: var(--s2);
    }
  }
  /* A long press opens the actions, among them "Copy text". */
  @media (pointer: coarse) {
    article,
    .head .who {
      -webkit-user-select: none;
      user-select: none;
      -webkit-touch-callout: none;
    }
  }
  @media (pointer: coarse) {
    .tools .icon-button {
      width: 40px;
      height: 40px;
    }
    .tools,
    .heading .tools.left {
      top: -36px;
    }
  }
</style>
