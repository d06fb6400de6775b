<script lang="ts">
  import {
    inThread,
    mentionsOf,
    withMentioned,
    withMentions,
    type Body,
    type Id,
    type ListedRoom,
    type Mentions,
    type Seq,
  } from "@rookery/sdk";
  import { onMount, tick, untrack } from "svelte";
  import { attachments } from "../lib/files/attachments.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { answers } from "../lib/commands/answers.svelte.js";
  import { catalogue } from "../lib/commands/catalogue.svelte.js";
  import { CommandLine } from "../lib/commands/line.svelte.js";
  import { commandToComplete, escaped, readTyped } from "../lib/commands/syntax.js";
  import { wordToComplete } from "../lib/composer/completion.js";
  import { isRightToLeft } from "../lib/markup/direction.js";
  import { drafts, type Edit } from "../drafts/drafts.svelte.js";
  import { shortcodes } from "../lib/composer/emoji.svelte.js";
  import { takesTyping } from "../lib/composer/fields.js";
  import { excessBytes } from "../lib/composer/limit.js";
  import { preview } from "../lib/composer/preview.svelte.js";
  import { conventionsOf } from "../lib/messages/conventions.js";
  import { gistOfLine } from "../lib/messages/gist.js";
  import { isEmbedded } from "../lib/page/host.js";
  import { breakLine, isInCodeBlock } from "../lib/formatting/blocks.js";
  import { formatOf, toggle, type Format } from "../lib/formatting/formats.js";
  import { linkAt, withLink, withPastedLink, type Link } from "../lib/formatting/link.js";
  import { withCursor } from "../lib/formatting/selection.js";
  import { withStylesClosed } from "../lib/formatting/styles.js";
  import { insertText, rewrite, selectedIn } from "../lib/formatting/textarea.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { Intent, MessageLine } from "../lib/timeline/lines.js";
  import { isBlank, isInOpenCode } from "../lib/markup/markup.js";
  import { addedTo, MOST_MENTIONED } from "../lib/markup/mentions.js";
  import { pasted } from "../lib/composer/paste.js";
  import { RoomPeople, withReach } from "../lib/people/people.js";
  import { roomLinks } from "../lib/rooms/roomlinks.svelte.js";
  import { insertSuggestion, Suggester, type Suggestion } from "../lib/composer/suggestions.svelte.js";
  import { editOf, hidesPreviews } from "../lib/messages/unfurls.js";
  import { isReadOnly } from "../lib/rooms/conversations.js";
  import { mayPost, repliesAlwaysInRoom } from "../lib/rooms/permissions.js";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import BlockedPeerNote from "../blocks/BlockedPeerNote.svelte";
  import { later } from "../later/later.svelte.js";
  import ScheduleMenu from "../later/ScheduleMenu.svelte";
  import EmojiPicker from "../parts/EmojiPicker.svelte";
  import Icon from "../parts/Icon.svelte";
  import NewPoll from "../polls/NewPoll.svelte";
  import type { PollBody } from "../polls/poll.js";
  import PollButton from "../polls/PollButton.svelte";
  import { spaced } from "../team/emojinames.js";
  import { onExpanded } from "../team/expansion.js";
  import GroupOutcome, { type Written } from "../team/GroupOutcome.svelte";
  import { groupsFieldFor, groupsIn } from "../team/groups.js";
  import GroupWarning from "../team/GroupWarning.svelte";
  import { deliveryTexts } from "../texts/delivery.js";
  import { fileTexts } from "../texts/files.js";
  import { words as laterTexts } from "../texts/later.js";
  import AttachButton from "./AttachButton.svelte";
  import Attachments from "./Attachments.svelte";
  import CommandNotes from "./CommandNotes.svelte";
  import FormatBar from "./FormatBar.svelte";
  import FormatPreview from "./FormatPreview.svelte";
  import LinkDialog from "./LinkDialog.svelte";
  import Outsiders from "./Outsiders.svelte";
  import ReadOnlyNote from "./ReadOnlyNote.svelte";
  import Suggestions from "./Suggestions.svelte";
  import Unnotified, { type Missed } from "./Unnotified.svelte";

  /**
   * `thread`: the first message of the thread that is answered. `oneditlast`: begins to edit the last message, and returns whether there
   * is one.
   */
  let {
    room,
    thread,
    disabled = false,
    oneditlast,
  }: { room: ListedRoom; thread?: Seq; disabled?: boolean; oneditlast: () => boolean } = $props();

  const id = $props.id();
  /** Drafts of threads have names of their own. */
  const place = $derived(thread === undefined ? room.id : `${room.id}.${thread}`);
  const label = $derived(isEmbedded ? t.writeMessage : thread === undefined ? t.messageTo(chat.title(room)) : t.replyInThread);
  const { reply, edit } = $derived(drafts.get(place));
  const text = $derived(edit?.text ?? drafts.get(place).text);
  let alsoInRoom = $state(false);
  let area: HTMLTextAreaElement;
  let picker = $state<HTMLElement | null>(null);
  let scheduler = $state<HTMLElement | null>(null);
  let isScheduling = $state(false);
  /** The field's content when its cursor last moved. */
  let selected = $state.raw(withCursor("", 0));
  /** The link whose dialog is open. */
  let link = $state.raw<Link | null>(null);
  const people = new RoomPeople(() => room);
  const suggester = new Suggester(() => room, people, complete);
  const commandLine = new CommandLine(
    () => room,
    () => place,
    () => thread,
  );
  /** Indentation belongs to the text; empty lines around it do not. */
  const trimmed = $derived(isBlank(text) ? "" : text.replace(/^(?:[ \t]*\n)+/, "").trimEnd());
  /** A command receives its arguments as they were typed. */
  const said = $derived(
    !edit && !isEmbedded && readTyped(trimmed)?.type === "command"
      ? trimmed
      : people.fromField(shortcodes.replaceInMarkdown(trimmed), edit?.before.mentions),
  );
  /** A message that is being corrected is text, whatever it begins with. The element has no commands. */
  const typed = $derived(edit || isEmbedded ? null : readTyped(said));
  const hint = $derived(
    typed?.type === "command" && !suggester.list.length && !commandLine.remark ? catalogue.find(room, typed.name) : undefined,
  );
  /** The message that is answered, as it was on the screen. After a reload, the server has it. */
  let answered = $state.raw<MessageLine | null>(null);
  const quotation = $derived(reply && (chat.log(room.id).quotation(reply.seq) ?? (answered?.seq === reply.seq ? answered : null)));
  /** The text of the last message from here. */
  let lastSent = $state("");
  let missed = $state.raw<Missed | null>(null);
  /** The last message from here, for the note about its user groups. */
  let outcome = $state.raw<Written | null>(null);
  /** The last message from here, until the outbox has expanded its user groups. */
  let expanding = $state.raw<(Required<Pick<Written, "text" | "followUp">> & { local: string }) | null>(null);
  /** Why files were not taken, or the message was not scheduled. */
  let complaints = $state.raw<string[]>([]);
  const files = $derived(edit?.files ?? attachments.of(place).map(({ id, file: { name, size } }) => ({ id, name, size })));
  const uncleaned = $derived(
    edit
      ? []
      : attachments
          .of(place)
          .filter(({ mayHaveLocation }) => mayHaveLocation)
          .map(({ file }) => file.name),
  );
  const blockedPeer = $derived(room.peer && isBlocked(room.peer.id) ? room.peer.id : null);
  /** The user may not post here. The field stays while it has a draft, which can then be copied. */
  const isBarred = $derived(isReadOnly(room) || !!blockedPeer || (thread === undefined && !edit && !mayPost(room)));
  const isHidden = $derived(isBarred && !text && !edit && !files.length);
  const mayAttach = $derived(attachments.areAllowed && room.durability === "durable" && !edit && !isBarred);
  const excess = $derived(
    excessBytes(room, text + (Object.keys(edit?.conventions ?? {}).length ? JSON.stringify(edit!.conventions) : ""), files, !!edit),
  );
  const tooLong = $derived(excess > 0);
  const isEmpty = $derived(isBlank(text) && !files.length);
  const isSendable = $derived(!isEmpty && !tooLong && !isBarred && !isScheduling);
  /** On a touch screen, Enter begins a new line instead of sending. */
  const touch = matchMedia("(pointer: coarse)").matches;

  onMount(() => {
    drafts.reload(place);
    if (!touch && !isEmbedded) area.focus({ preventScroll: true });
    return () => commandLine.close();
  });
  const isOnline = $derived(chat.link.state === "ready");
  $effect(() => {
    if (isOnline && !isReadOnly(room) && !room.encrypted && room.durability === "durable") void attachments.learn(room.id);
  });
  // Whoever is named in a draft or in a pasted text is mentioned, too.
  const hasNames = $derived(text.includes("@"));
  $effect(() => {
    if (hasNames) untrack(() => void people.reload());
  });
  $effect(() => {
    if (!expanding) return;
    const { local, text, followUp } = expanding;
    return onExpanded(local, (body, reach) => ([outcome, expanding] = [{ ...writtenOf(text, body), reach, followUp }, null]));
  });
  /** A panel that opens beside the field changes how its text wraps. */
  let width = $state(0);
  onMount(() => {
    // In the next frame, because the field's new height must not cause a notification within this one.
    const observer = new ResizeObserver(([resized]) =>
      requestAnimationFrame(() => {
        width = resized!.contentRect.width;
        // A phone's keyboard shortens the field, which must not hide the line that is being written.
        if (area && area.selectionEnd === area.value.length) area.scrollTop = area.scrollHeight;
      }),
    );
    observer.observe(area);
    return () => observer.disconnect();
  });
  // The field grows with its content. Through the object model: the page's policy allows no style attributes.
  $effect(() => {
    void [text, width];
    area.style.height = "auto";
    // The placeholder would count, and wraps while a page is still unfolding the element.
    if (isEmbedded && !text) return;
    area.style.height = `${area.scrollHeight}px`;
  });

  export function focus() {
    area.focus();
  }

  /** Begins a reply or an edit, or takes back a message that was not sent. What is written already is kept. */
  export function begin(intent: Intent) {
    if (intent.type === "edit") {
      const { seq, body, text, files, mentions } = intent.line;
      const before = { text, files: files.length, mentions };
      if (edit?.seq !== seq || intent.text !== undefined)
        drafts.change(place, {
          edit: {
            seq,
            text: people.toField(intent.text ?? text, mentions),
            files,
            hidesPreviews: hidesPreviews(body),
            data: body["data"],
            conventions: conventionsOf(intent.line),
            before,
          },
        });
    } else {
      const written = drafts.get(place).text;
      answered = intent.type === "reply" ? intent.line : null;
      drafts.change(place, {
        text: [isEmbedded ? people.toField(intent.text ?? "") : escaped(intent.text ?? ""), written]
          .filter((part) => part?.trim())
          .join("\n"),
        edit: undefined,
        reply: answered ? { seq: answered.seq, from: answered.from } : undefined,
      });
    }
    if (intent.files?.length) void attach(intent.files);
    commandLine.remark = null;
    if (area.form?.hidden) void tick().then(focus);
    else area.focus();
  }

  /** Adds files to the message. */
  export async function attach(chosen: readonly File[]) {
    if (!mayAttach) return void (complaints = [edit ? t.noFilesInEdit : t.noFilesHere]);
    complaints = await attachments.add(room.id, place, chosen);
    if (!touch) area.focus();
  }

  function detach(id: string) {
    complaints = [];
    if (edit) drafts.change(place, { edit: { ...edit, files: edit.files.filter((file) => file.id !== id) } });
    else attachments.remove(place, id);
  }

  const write = (text: string) => drafts.change(place, edit ? { edit: { ...edit, text } } : { text });

  function closeStyles() {
    const closed = withStylesClosed(selectedIn(area));
    if (isSendable && closed !== area.value && typed?.type !== "command") write(closed);
  }

  function submit() {
    closeStyles();
    if (!isSendable) return;
    answers.dismissHelp(place);
    if (typed?.type !== "command") return send(typed?.text ?? said);
    finish();
    void commandLine.enter(typed);
  }

  function send(text: string) {
    if (!isSendable) return;
    if (edit) void correct(edit, text);
    else say(text);
    drafts.sent(place);
    finish();
  }

  async function correct({ seq, files, hidesPreviews = false, data, conventions, before }: Edit, text: string) {
    if (text !== before.text || files.length !== before.files)
      chat.rookery.send(room.id, editOf(text, files, hidesPreviews, data, conventions), { kind: "edit", target: seq });
    [missed, outcome, expanding] = [null, null, null];
    await Promise.allSettled([people.resolve(text), people.resolveGroups(text)]);
    if (groupsIn(text).some((group) => !groupsIn(before.text).includes(group))) outcome = { text };
    const mentions = addedTo(allowed(people.namedIn(text)), before.mentions, people.namedIn(before.text));
    missed = mentions && { why: "edit", seq, mentions };
  }

  const staysInThread = $derived(thread !== undefined && !(alsoInRoom && mayPost(room)) && !repliesAlwaysInRoom(room));
  const allowed = ({ users, room }: Mentions): Mentions => ({ users, room: room && people.mayCallAll && !staysInThread });

  /** The message for a text, and whom it names without notifying them. The people of user groups are added later, after all who are named. */
  function compose(text: string): { message: { body: Body; target?: Seq }; unnotified: Missed | null } {
    // In a direct room, the other user has to follow a new thread, also one under a message of this user.
    const isNewThread = thread !== undefined && !chat.threads.find(room.id, thread);
    const named = people.namedDirectlyIn(text, reply?.from ?? (isNewThread ? room.peer?.id : undefined));
    const body = { ...withMentions(text, allowed(named)), ...groupsFieldFor(text), ...roomLinks.fieldFor(text) };
    let unnotified: Missed | null =
      named.room && !allowed(named).room && room.visibility !== "direct" ? { why: people.mayCallAll ? "thread" : "forbidden" } : null;
    if (named.users.length + people.unknownIn(text).length >= MOST_MENTIONED && !allowed(named).room) unnotified = { why: "many" };
    const target = thread ?? reply?.seq;
    return {
      message: { body: thread === undefined ? body : inThread(body, !staysInThread), ...(target !== undefined && { target }) },
      unnotified,
    };
  }

  function say(text: string) {
    const {
      message: { body, ...options },
      unnotified,
    } = compose(text);
    awaitGroups(attachments.send(place, room.id, people.withLookups(body, text), options), text);
    [missed, alsoInRoom, lastSent] = [unnotified, false, text];
  }

  /** The draft's text and files stay in the field. */
  function sendPoll({ text, poll }: PollBody) {
    const {
      message: { body, ...options },
      unnotified,
    } = compose(text);
    awaitGroups(chat.rookery.send(room.id, people.withLookups({ ...body, poll }, text), options), text);
    if (reply) drafts.change(place, { reply: undefined });
    [missed, alsoInRoom, lastSent] = [unnotified, false, text];
  }

  function awaitGroups(local: string, text: string) {
    [outcome, expanding] = [null, { local, text, followUp: followUpFor(!staysInThread) }];
  }

  function writtenOf(text: string, body: Body): Written {
    const { users, room } = mentionsOf({ kind: "message", body });
    return { text, ...(!room && { notified: users }) };
  }

  const followUpFor = (isAlsoInRoom: boolean) => (text: string, users: Id[]) => {
    const body = withMentions(text, { users, room: false });
    chat.rookery.send(room.id, thread === undefined ? body : inThread(body, isAlsoInRoom), thread === undefined ? {} : { target: thread });
  };

  /** The draft stays until the server has the message. By then, the user may be in another room. */
  async function schedule(at: number) {
    const [here, written, scheduled] = [place, text, typed?.text ?? said];
    const { message, unnotified } = compose(scheduled);
    const [to, names] = [room.id, people.unknownIn(scheduled)];
    [isScheduling, complaints] = [true, []];
    const created = await withMentioned(chat.rookery, to, message.body, names)
      .then(async (body) => withReach(body, await people.resolveGroups(scheduled)))
      .then((body) => later.create({ type: "message", room: to, at, ...message, body }).then(() => body))
      .finally(() => (isScheduling = false));
    [outcome, expanding] = [writtenOf(scheduled, created), null];
    if (drafts.get(here).text === written) drafts.change(here, { text: "", reply: undefined });
    [missed, alsoInRoom, lastSent] = [unnotified, false, scheduled];
  }

  function toggleScheduler(anchor: HTMLElement) {
    closeStyles();
    scheduler = scheduler || !isSendable ? null : anchor;
  }

  async function closeScheduler() {
    scheduler = null;
    await tick();
    if (!touch) area?.focus();
  }

  /** Ends an edit, or else a reply. The text of the new message stays. */
  function cancel() {
    drafts.change(place, edit ? { edit: undefined } : { reply: undefined });
    finish();
  }

  function finish() {
    suggester.close();
    commandLine.remark = null;
    complaints = [];
    area.focus();
  }

  const beforeCursor = (): string => area.value.slice(0, area.selectionStart);
  const wordAtCursor = (): string => (!edit && commandToComplete(beforeCursor())) || wordToComplete(beforeCursor());

  function oninput() {
    selected = selectedIn(area);
    const command = typed?.type === "command" ? typed.name : null;
    commandLine.remark = null;
    // Others don't wait for a message while a command is written.
    if (said && said !== "/" && !command && !isBarred) chat.rookery.typing(room.id);
    void suggester.suggest(wordAtCursor(), command === "invite" || command === "dm" ? "anybody" : edit?.before.mentions);
  }

  /** Suggestions are for the word at which the cursor was. */
  function oncursor() {
    // Events of the selection are queued, and can arrive after the field is gone.
    if (!area) return;
    selected = selectedIn(area);
    if (suggester.word && wordAtCursor() !== suggester.word) suggester.close();
  }

  function complete(suggestion: Suggestion) {
    insertSuggestion(area, wordAtCursor(), suggestion, people);
    suggester.close();
  }

  const insert = (added: string) => insertText(area, added);

  function applyFormat(format: Format) {
    const field = selectedIn(area);
    if (format !== "codeBlock" && isInCodeBlock(field)) return;
    if (format === "link") link = linkAt(field);
    else rewrite(area, toggle(field, format));
    oncursor();
  }

  async function closeLink(changed?: Link) {
    link = null;
    // The field can't have the focus while the dialog is open.
    await tick();
    if (changed) rewrite(area, withLink(selectedIn(area), changed));
    else area?.focus();
  }

  function onpaste(event: ClipboardEvent) {
    const linked =
      typed?.type !== "command" &&
      !event.clipboardData?.files.length &&
      withPastedLink(selectedIn(area), event.clipboardData?.getData("text/plain") ?? "");
    if (linked) {
      event.preventDefault();
      return rewrite(area, linked);
    }
    const what = event.clipboardData && pasted(event.clipboardData, beforeCursor());
    if (!what) return;
    event.preventDefault();
    if ("files" in what) void attach(what.files);
    else insert(what.text);
  }

  /** In a block of code, Enter begins a new line; with Ctrl or ⌘ it sends there, too. */
  const sends = ({ key, shiftKey, ctrlKey, metaKey }: KeyboardEvent): boolean =>
    key === "Enter" && !shiftKey && (ctrlKey || metaKey || (!touch && !isInOpenCode(beforeCursor())));

  function onkeydown(event: KeyboardEvent) {
    oncursor();
    const format = formatOf(event, selected);
    const continued = event.key === "Enter" && breakLine(selected);
    if (suggester.onkeydown(event)) {
      /* The list has taken it. */
    } else if (sends(event)) submit();
    else if (event.key === "Escape" && commandLine.remark) commandLine.remark = null;
    else if (event.key === "Escape" && (edit || reply)) cancel();
    else if (event.key === "Escape" && answers.of(place).length) answers.dismiss(place, answers.of(place).at(-1)!.key);
    else if (event.key === "ArrowUp" && !event.altKey && !text && !edit && oneditlast()) {
      /* The draft has changed. */
    } else if (continued) rewrite(area, continued);
    else if (format) {
      // The application has other uses for Ctrl K and Ctrl /.
      event.stopPropagation();
      applyFormat(format);
    } else return;
    event.preventDefault();
  }
</script>

<svelte:window onfocus={() => drafts.reload(place)} />

{#if blockedPeer}<BlockedPeerNote user={blockedPeer} />{:else if isBarred}<ReadOnlyNote {room} />{/if}
<form
  class="composer"
  hidden={isHidden}
  inert={isHidden}
  onsubmit={(event) => {
    event.preventDefault();
    submit();
  }}
>
  <!-- It would ask the server for the names in the text. -->
  {#if lastSent.includes("@")}<Outsiders {room} {people} text={lastSent} />{/if}
  <Unnotified
    {room}
    {thread}
    {missed}
    onclose={() => {
      missed = null;
      focus();
    }}
  />
  {#if !isEmbedded}
    {#if outcome?.text.includes("@")}<GroupOutcome
        {people}
        written={outcome}
        onchange={(next) => {
          outcome = next;
          focus();
        }}
      />{/if}
    <GroupWarning {people} text={typed?.type === "command" ? "" : said} />
  {/if}
  <CommandNotes id="{id}-hint" {room} {place} line={commandLine} {hint} onsend={() => send(said)} ondone={focus} />
  <div class="box">
    {#if suggester.list.length}<Suggestions
        id="{id}-list"
        suggestions={suggester.list}
        bind:chosen={suggester.chosen}
        onchoose={complete}
      />{/if}
    {#if edit || reply}
      <div class="about">
        <Icon name={edit ? "edit" : "reply"} size={15} />
        <span class="grow cut">
          {#if edit}{t.editing}{:else if reply}{t.replyTo} <strong dir="auto">{chat.author(reply.from)}</strong>{#if quotation}: <bdi>
                {quotation.masked ? t.messageDeleted : gistOfLine(quotation)}
              </bdi>{/if}{/if}
        </span>
        <button class="icon-button small" type="button" aria-label={t.cancel} title="{t.cancel} (Esc)" onclick={cancel}>
          <Icon name="close" size={16} />
        </button>
      </div>
    {/if}
    {#if files.length}<Attachments {files} onremove={detach} />{/if}
    {#if preview.isOn && said && typed?.type !== "command"}<FormatPreview
        text={typed?.text ?? said}
        position={selected.text === text ? selected.end / text.length : 1}
        mentions={edit?.before.mentions ?? allowed(people.namedIn(said))}
      />{/if}
    <div class="line" class:compact={isEmbedded && !text}>
      <textarea
        bind:this={area}
        bind:value={() => text, write}
        {disabled}
        readonly={isScheduling}
        rows="1"
        dir={isRightToLeft(text) ? "rtl" : "auto"}
        aria-label={label}
        placeholder={label}
        {@attach takesTyping}
        {oninput}
        {onkeydown}
        {onpaste}
        onkeyup={oncursor}
        onclick={oncursor}
        onselect={oncursor}
        onselectionchange={oncursor}
        onblur={() => suggester.close()}
        aria-invalid={tooLong}
        aria-describedby={tooLong ? `${id}-long` : hint && `${id}-hint`}
        aria-autocomplete="list"
        aria-haspopup="listbox"
        aria-controls={suggester.list.length ? `${id}-list` : undefined}
        aria-activedescendant={suggester.list[suggester.chosen] ? `${id}-list-${suggester.chosen}` : undefined}></textarea>
      <!-- Behind the field: before it, Shift Tab leads to the messages. -->
      <div class="buttons">
        {#if mayAttach}<AttachButton {disabled} onfiles={attach} />{/if}
        <button
          class="icon-button"
          type="button"
          aria-label={t.emoji}
          title={t.emoji}
          {disabled}
          aria-expanded={!!picker}
          onclick={(event) => (picker = picker ? null : event.currentTarget)}
        >
          <Icon name="smile" />
        </button>
        {#if !isEmbedded && !edit && !isBarred}<PollButton {place} {disabled} />{/if}
        {#if !isEmbedded && !edit && !chat.me?.external && !(touch && isEmpty)}
          <button
            class="icon-button"
            type="button"
            aria-label={laterTexts.scheduleForLater}
            title={laterTexts.scheduleForLater}
            disabled={disabled || !isSendable}
            aria-haspopup="menu"
            aria-expanded={!!scheduler}
            onclick={(event) => toggleScheduler(event.currentTarget)}
          >
            <Icon name="clock" />
          </button>
        {/if}
        <button class="icon-button send" aria-label={t.send} title={t.send} disabled={disabled || !isSendable}><Icon name="send" /></button>
      </div>
    </div>
    <!-- It is shown above the field. Where space is scarce, it appears with the first letter. -->
    {#if text || !(touch || isEmbedded)}<FormatBar
        field={selected.text === text ? selected : withCursor(text, text.length)}
        {disabled}
        hasPreview
        onformat={applyFormat}
      />{/if}
  </div>
  {#if thread !== undefined && repliesAlwaysInRoom(room)}<p class="soft tiny also">{deliveryTexts.customersSeeReplies}</p>
  {:else if thread !== undefined && mayPost(room)}<label class="line tiny also">
      <input type="checkbox" bind:checked={alsoInRoom} />{t.alsoInRoom}
    </label>{/if}
  {#if uncleaned.length}<p class="tiny long" role="alert">{fileTexts.mayHaveLocation(uncleaned.join(", "))}</p>{/if}
  {#if complaints.length}<div class="tiny long" role="alert">
      {#each complaints as complaint}<p dir="auto">{complaint}</p>{/each}
    </div>{/if}
  {#if tooLong}<p class="tiny long" id="{id}-long" role="alert">{t.tooLong(excess)}</p>{/if}
</form>
{#if !isEmbedded}<NewPoll {room} {place} onsend={sendPoll} />{/if}
{#if link}<LinkDialog {link} onclose={closeLink} />{/if}
{#if !isEmbedded && scheduler}
  <ScheduleMenu
    {room}
    anchor={scheduler}
    hasFiles={files.length > 0}
    isCommand={typed?.type === "command"}
    onschedule={schedule}
    onfailure={(why) => (complaints = [why])}
    onclose={closeScheduler}
  />
{/if}
{#if picker}<EmojiPicker
    anchor={picker}
    label={t.emoji}
    onclose={() => (picker = null)}
    onpick={(emoji) => {
      picker = null;
      insert(spaced(emoji, beforeCursor()));
    }}
  />{/if}

<style>
  .composer {
    position: relative;
    width: 100%;
    padding: var(--s2) var(--s4) 0;
  }
  .box {
    position: relative;
    display: flex;
    flex-direction: column;
    border: 1px solid var(--line-strong);
    border-radius: var(--radius-l);
    background: var(--raised);
    transition:
      border-color var(--quick),
      box-shadow var(--quick);
  }
  .box:focus-within {
    border-color: var(--accent);
    box-shadow: 0 0 0 1px var(--accent);
  }
  .line {
    align-items: flex-end;
    gap: 2px;
    padding: 3px;
  }
  /* Where the buttons would leave the text less than this width, they get a row of their own below it. */
  .box > .line {
    --least: 22rem;
    flex-wrap: wrap;
    order: 1;
    row-gap: 0;
  }
  .box > .compact {
    --least: 0px;
  }
  .buttons {
    display: flex;
    flex: 1 0 auto;
    gap: 2px;
  }
  .send {
    margin-inline-start: auto;
  }
  /* 21rem stay for the header, the preview and the buttons, so that Send is on the screen above a keyboard. */
  textarea {
    flex: 999 1 var(--least);
    min-width: 0;
    min-height: var(--tap);
    max-height: max(var(--tap) + 1.45em, min(40dvh, 100dvh - 21rem));
    padding: calc((var(--tap) - 1.45em) / 2) var(--s1) calc((var(--tap) - 1.45em) / 2) var(--s3);
    border: 0;
    background: none;
    resize: none;
    line-height: 1.45;
    outline: none;
  }
  .send:not(:disabled) {
    background: var(--accent);
    color: var(--accent-ink);
  }
  .about {
    display: flex;
    align-items: center;
    gap: var(--s2);
    padding: var(--s1) var(--s1) var(--s1) var(--s3);
    border-bottom: 1px solid var(--line);
    color: var(--soft);
    font-size: var(--text-m);
  }
  .also {
    padding: var(--s1) var(--s1) 0;
  }
  .long {
    padding: var(--s1) var(--s3) 0;
    color: var(--danger);
    overflow-wrap: anywhere;
  }
  @media (forced-colors: active) {
    .box:focus-within {
      outline: 2px solid Highlight;
    }
  }
  @media (max-width: 45em) {
    .composer {
      padding-inline: var(--s2);
    }
  }
</style>
