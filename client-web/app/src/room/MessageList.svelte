<script lang="ts">
  import {
    isMessage,
    isOnlyInThread,
    threadOf,
    type Entry,
    type ListedRoom,
    type PendingMessage,
    type Seq,
    type Timeline,
  } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { drawnByPage } from "../embed/rendering.svelte.js";
  import { InboxReader } from "../lib/inbox/reader.js";
  import { followReaders } from "../lib/messages/receipts.svelte.js";
  import { mayEdit } from "../lib/messages/editing.js";
  import { unfurlerOf } from "../lib/messages/unfurlers.js";
  import { cutOffNote } from "../lib/messages/cutoff.js";
  import { gistOfLine } from "../lib/messages/gist.js";
  import { modals } from "../lib/navigation/layers.js";
  import { announcingLists, Arrivals, isAnnouncing } from "../lib/timeline/arrivals.js";
  import { estimateHeight } from "../lib/timeline/estimates.js";
  import { focusedElement, isEmbedded } from "../lib/page/host.js";
  import { dayName, t } from "../lib/settings/language.svelte.js";
  import { blockedUsers, erasedUsers } from "../lib/state/people.svelte.js";
  import { intentOf, Lines, type DayLine, type Intent, type Line, type LineOptions, type MessageLine } from "../lib/timeline/lines.js";
  import { AIMING_MS, ListPointer } from "../lib/timeline/listpointer.svelte.js";
  import type { Quotation } from "../lib/timeline/log.svelte.js";
  import { keepPlace, keptPlace, type KeptPlace } from "../lib/navigation/places.js";
  import { focusTapped, PAGE_CONTENT, seqAt } from "../lib/timeline/pointing.js";
  import { reason } from "../lib/errors/reasons.js";
  import { router, threadHref, type Route } from "../lib/navigation/route.svelte.js";
  import { Scroller, type Place } from "../lib/timeline/scroller.svelte.js";
  import { RoomSource, type Source } from "../lib/timeline/source.js";
  import { clock } from "../lib/time/clock.svelte.js";
  import type { ThreadSource } from "../lib/threads/threadsource.svelte.js";
  import { viewer } from "../lib/files/viewer.svelte.js";
  import { watchUsers } from "../lib/people/watch.svelte.js";
  import { mayPost } from "../lib/rooms/permissions.js";
  import Icon from "../parts/Icon.svelte";
  import { messageTexts as words } from "../texts/messages.js";
  import DayButton from "./DayButton.svelte";
  import Events from "./Events.svelte";
  import Message, { type MessageActions } from "./Message.svelte";
  import MessageOptions, { type Opened } from "./MessageOptions.svelte";
  import Pending from "./Pending.svelte";
  import StartCard from "./StartCard.svelte";

  /** The messages of a room, or of `thread`, which must not change. `target`: the message that the address names. */
  let {
    room,
    thread,
    timeline,
    pending: unsent,
    target,
    threads = false,
    isCovered = false,
    onseen,
    onbegin,
    onwrite,
    oninvite,
    onsettings,
  }: {
    room: ListedRoom;
    thread?: ThreadSource;
    timeline: Timeline;
    pending: PendingMessage[];
    target: Seq | undefined;
    /** Whether messages can have threads here. */
    threads?: boolean;
    /** Something hides the list, so nothing in it is read. */
    isCovered?: boolean;
    /** The user has seen the loaded entries up to `upto`, which may be before the read mark. */
    onseen?: (entries: readonly Entry[], upto: Seq) => void;
    onbegin: (intent: Intent) => void;
    /** Gives the keyboard to the writing field. */
    onwrite: () => void;
    /** For the beginning of a room. */
    oninvite?: () => void;
    onsettings?: () => void;
  } = $props();

  /** Pages are loaded when fewer lines than this are left. */
  const AHEAD = 40;
  /** Part of the screen above a message that was looked for. */
  const ABOVE = 0.25;
  /** Pixels above the first message of a day that was jumped to: the day's name is there. */
  const BELOW_DAY = 44;
  /** The name of the day floats above the messages for this long after the user has scrolled. */
  const DAY_MS = 1_500;
  const FOUND_MS = 2_200;
  /** How often link previews wait for the pointer to rest. */
  const AIMING_WAITS = 10;
  /** Authors whose names and pictures stay current, unless more are rendered. */
  const MOST_WATCHED = 100;

  const root = untrack(() => thread?.root);
  const source: Source = untrack(
    () =>
      thread ??
      new RoomSource(
        () => room,
        () => timeline,
      ),
  );
  /** Replies are in their thread. The room has those that have failed, too: the thread may be closed. */
  const pending = $derived(
    unsent.filter((item) =>
      thread ? threadOf(item) === root : !isOnlyInThread(item) || item.state === "failed" || item.state === "unknown",
    ),
  );
  const log = untrack(() => chat.log(room.id));
  const inbox = isEmbedded ? undefined : untrack(() => new InboxReader(room.id, source, thread));
  const unfinished = $derived(chat.unfinished.get(log.room));
  const unfurler = unfurlerOf(log.room);
  const me = $derived(chat.me?.id ?? "");
  let box: HTMLElement;
  let rows: HTMLElement;
  let menus: MessageOptions;
  let [before, after] = [null as unknown as HTMLElement, null as unknown as HTMLElement];

  const pointer = new ListPointer();
  /** The keyboard is at this message. */
  let current = $state<Seq | null>(null);
  let inside = $state(false);
  let opened = $state.raw<Opened | null>(null);
  const active = $derived(opened?.line.seq ?? pointer.seq ?? (inside ? current : null));
  let found = $state<Seq | null>(null);
  let hasFocus = $state(document.hasFocus());
  const focused = $derived(hasFocus && !isCovered);
  /** Each object gets a new element, so that the same words are spoken again. */
  let spoken = $state.raw({ text: "" });
  const arrivals = new Arrivals();

  /** Entries behind the line "New messages". */
  let unread = $state.raw(untrack(() => source.takeUnread()));
  const isDrawn = $derived(isEmbedded ? drawnByPage(log.room) : undefined);
  const options = (): LineOptions => ({
    me,
    unread,
    thread: root,
    direct: room.visibility === "direct",
    group: !!room.people,
    isManaged: room.external_id !== undefined,
    isFlat: isEmbedded,
    isDrawn,
    blocked: blockedUsers(),
    erased: erasedUsers(),
    zone: clock.zone,
    remarkOn: chat.encryption?.remarkOn,
  });
  const lines = new Lines(untrack(options));
  const scroller = new Scroller<Line>({
    home: "end",
    isTopAligned: root !== undefined,
    estimate: estimateHeight,
    steady: (line) => line.type === "message" || line.type === "events",
    successorOf: (key) => lines.successorOf(key),
    moved,
  });
  const shown = $derived(source.shown);
  // A room's read marks say nothing about its threads. `lines` is not reactive, but what is rendered changes with it.
  const readersOf =
    root === undefined
      ? followReaders(
          () => room,
          () => (void scroller.rendered, lines.list),
        )
      : undefined;
  let placed = false;
  let waiting = false;
  let gone = false;

  const authorsOf = ({ from, replyTo }: MessageLine): string[] => [from, quote(replyTo)?.from ?? from];
  // Those who were on the screen stay among them, so that scrolling costs few frames.
  let authors: string[] = [];
  watchUsers(() => {
    // The list of the offline copy is replaced at the start.
    if (!chat.started) return [];
    const seen = scroller.rendered.flatMap((line) =>
      line.type === "message" ? authorsOf(line) : line.type === "events" ? line.events.map(({ from }) => from) : [],
    );
    // `isAuthor` changes with the connection, and when the server had to be asked in another way.
    void [chat.link, chat.profiles.size];
    const unannounced = seen.filter((user) => authors.includes(user) || !chat.rookery.people.isAuthor(user));
    return (authors = [...new Set([...unannounced, ...authors])].slice(0, Math.max(MOST_WATCHED, new Set(unannounced).size)));
  });

  // Link previews make messages higher. The one that the user is at stays where it is.
  onMount(() => {
    // The room's list decides when they appear.
    if (thread) return;
    unfurler.present = present;
    return () => void (unfurler.present === present && (unfurler.present = null));
  });

  async function present(show: () => void) {
    let waits = 0;
    // At the end of the list, previews push the lines up.
    while (scroller.atEnd && waits++ < AIMING_WAITS && pointer.isAiming) await new Promise((resolve) => setTimeout(resolve, AIMING_MS));
    if (gone) show();
    else scroller.hold(active === null ? undefined : `e${active}`, show);
  }

  // Drawn after all effects, and before the page is painted.
  $effect(() => {
    void [
      shown,
      pending,
      unfinished,
      unread,
      me,
      focused,
      live,
      mayRead,
      chat.encryption,
      isDrawn,
      blockedUsers(),
      erasedUsers(),
      clock.zone,
    ];
    if (!waiting) queueMicrotask(() => waiting && draw());
    waiting = true;
  });
  onMount(() => {
    const detach = scroller.attach(box, before, rows, after);
    return () => {
      gone = true;
      turns++;
      waiting = false;
      if (here) keepPlace(source.key, here);
      detach();
    };
  });

  /** The lines of the unfinished messages, as they were last drawn. */
  let growing: Line[] = [];
  /** If little follows the line, this is the end of the list, which then goes on following. */
  const inSight = ({ key }: Line): Place => ({ key, offset: box.clientHeight * ABOVE });

  /** `place` is where to go, at the message `seq`. */
  function draw(place?: Place, seq?: Seq) {
    waiting = false;
    if (!placed) return;
    const [known, end, grown] = [lines.list.length, lines.end, growing];
    const from = lines.update(shown, options());
    followOpened();
    // Such as a message that was deleted.
    if (from < known) spoken = { text: "" };
    announce(arrivals.take(lines.list, from, shown, live));
    growing = lines.unfinished(unfinished ?? []);
    // A new message stands above the unfinished ones, which may fill the screen.
    if (!place && known > 0 && scroller.atEnd && (grown.length || growing.length)) {
      const news = lines.list
        .slice(from)
        .find((line) => line.type === "message" && line.seq > end && !grown.some(({ key }) => key === line.formerKey));
      place = news && inSight(news);
    }
    // In the order in which they will be stored.
    const tail = [...lines.pending(pending), ...growing];
    scroller.update(lines.list, from, tail, source.continues, place && existing(place, seq));
  }

  /** The menu or dialog of a message shows its edits, and closes when it is deleted. */
  function followOpened() {
    if (!opened) return;
    const { seq, masked } = opened.line;
    const line = lines.message(seq);
    if (line ? line.masked && !masked : seq > shown.base && seq <= shown.end) menus.close();
    // A popular message's list of names would be requested again for each reaction.
    else if (line && line !== opened.line && !(opened.what === "reactions" && line.reactions.some(({ others }) => others)))
      opened = { ...opened, line };
  }

  /** What has no line of its own, such as a reaction, is found at the next message. */
  function existing(place: Place, seq: Seq | undefined): Place {
    if (typeof place === "string" || seq === undefined || lines.list.some(({ key }) => key === place.key)) return place;
    const messages = lines.messages();
    const next = messages.find((line) => line.seq >= seq) ?? messages.at(-1);
    return next ? { ...place, key: next.key } : place;
  }

  /** In a lower list, the buttons that float above the messages would cover the header or the message field. */
  const CRAMPED_PX = 64;
  let frameHeight = $state(Infinity);

  /** Tells screen readers what others have just said. The list itself is silent: it renders old messages, too. */
  function announce(arrived: MessageLine[]) {
    // A reply that the room shows, too, is left to its open thread.
    const news = arrived.filter((line) => line.from !== me && (thread || !line.root || !isAnnouncing(room.id, line.root)));
    const newest = news.slice(-3).map((line) => {
      const note = cutOffNote(line.body);
      return `${chat.author(line.from)}: ${gistOfLine(line)}${note && ` (${note})`}`;
    });
    if (news.length) spoken = { text: newest.concat(news.length > newest.length ? t.andMore(news.length - newest.length) : []).join("\n") };
  }

  // Screen readers ignore a list below a thread or a dialog, and a list of old messages gets no new ones.
  $effect(() => {
    if (isEmbedded || isCovered || modals.size > 0 || shown.hasNewer) return;
    announcingLists.add(source.key);
    return () => void announcingLists.delete(source.key);
  });

  // Opens the list where the history, the address, the last visit or the unread messages say, and follows the address later.
  let route: Route | undefined;
  $effect(() => {
    const before = route;
    route = router.current;
    untrack(() => {
      const remembered = router.recall<Place>(placeName);
      // A room stays where it is while threads open and close beside it.
      const stays = !thread && before && (hasThread(router.current) || (hasThread(before) && (target === undefined || remembered)));
      if (stays) scroller.look();
      else void arrive(target, remembered);
    });
  });
  const hasThread = (route: Route): boolean => route.page === "room" && route.thread !== undefined;
  const placeName = root === undefined ? "place" : "thread_place";
  /** The list is on its way to a place of the user's choice, which unread messages don't change. */
  let isChosen = false;

  async function arrive(target: Seq | undefined, remembered: Place | undefined) {
    isChosen = true;
    if (remembered && typeof remembered !== "string") return goTo(seqOf(remembered), remembered);
    if (target !== undefined) return find(target);
    // A link to the thread that is open must not skip its unread replies.
    if (placed) return thread && !remembered ? scroller.look() : goTo("end", "end");
    // A thread has to be loaded before it knows its read mark.
    const turn = ++turns;
    const head = thread && (await source.begin());
    if (turn !== turns) return;
    const kept = keptPlace(source.key);
    const isMarked = !!unread && unread.after < source.readSeq;
    // Whoever has read on elsewhere, or marked messages as unread, continues there.
    if (kept && typeof kept.place !== "string" && kept.read >= source.readSeq && !isMarked) return goTo(seqOf(kept.place), kept.place);
    isChosen = false;
    if (!unread) miss(head ?? (await source.begin()));
    if (turn === turns) await (unread ? toUnread() : goTo("end", "end"));
  }

  const seqOf = ({ key }: { key: string }): Seq => Number(key.slice(1));

  /** Loads what is around a message, and scrolls there, unless the user wants to be elsewhere meanwhile. */
  async function goTo(seq: Seq | "end", place: Place) {
    const turn = ++turns;
    await source.open(seq);
    if (turn !== turns) return;
    placed = true;
    draw(place, seq === "end" ? undefined : seq);
  }
  /** Counts the movements that were asked for. One that has waited goes on only if it is still the last, and the list is not gone. */
  let turns = 0;

  async function toUnread(): Promise<void> {
    const [turn, { after }] = [++turns, unread!];
    await source.open(after + 1);
    const read = (turn === turns && (await source.skipImported?.(after))) || after;
    if (turn !== turns) return;
    if (read > after) {
      source.markRead((marked = read));
      unread = { after: read, upto: Math.max(unread!.upto, source.head) };
      return read < source.head ? toUnread() : goTo("end", "end");
    }
    placed = true;
    draw({ key: "new", offset: box.clientHeight * ABOVE }, after + 1);
  }

  /** Entries up to `head` exist. Returns whether that makes some unread that were not known to be. */
  function miss(head: Seq): boolean {
    const known = unread && source.readSeq < unread.upto ? unread : { after: source.readSeq, upto: source.readSeq };
    if (head <= known.upto) return false;
    unread = { after: known.after, upto: head };
    return true;
  }

  // What was written while the room was not open is unread. The list of rooms may hear of it later than the room itself.
  const live = $derived(source.live);
  let wasLive = false;
  $effect(() => {
    if (live)
      untrack(() => {
        // An unread message that the user has asked for may be at the end.
        const isElsewhere = placed ? scroller.place !== "end" || (!wasLive && (target ?? 0) > source.readSeq) : isChosen;
        wasLive = true;
        if (!miss(thread ? source.head : timeline.head) || isElsewhere) return;
        // Nothing is drawn before, and so nothing is marked as read that passes by.
        placed = false;
        void toUnread();
      });
  });

  /** Shows a message in the middle of what was said around it. */
  async function find(seq: Seq): Promise<void> {
    const turn = ++turns;
    await source.open(seq);
    if (turn !== turns) return;
    const root = thread || isEmbedded ? null : await log.threadWith(seq);
    if (turn !== turns) return;
    if (root !== null) router.replace(threadHref(room.id, root, seq));
    await goTo(root ?? seq, { key: `e${root ?? seq}`, offset: box.clientHeight * ABOVE });
    inbox?.reset();
    if (!gone) scroller.look();
    found = seq;
    setTimeout(() => (found = found === seq ? null : found), FOUND_MS);
  }

  async function toEnd() {
    if (target !== undefined) router.go(source.href());
    await goTo("end", "end");
  }

  /** Unread messages that are all further down are not skipped. */
  function toNews() {
    if (source.unreadCount === 0 || seen >= source.readSeq) return toEnd();
    miss(source.head);
    return goTo(source.readSeq + 1, { key: `e${source.readSeq + 1}`, offset: box.clientHeight * ABOVE });
  }

  let dates = $state.raw<{ anchor: HTMLElement; at: number } | null>(null);
  const openDates = (anchor: HTMLElement, at: number) => (dates = dates ? null : { anchor, at });
  const loadDateMenu = () => import("./DateMenu.svelte").catch(() => (dates = null));

  /** Shows the first message since a time; the end, if there is none. */
  async function toTime(time: number) {
    dates = null;
    const turn = ++turns;
    try {
      const seq = await source.firstSince(time);
      if (turn === turns) await (seq === null ? toEnd() : goTo(seq, { key: `e${seq}`, offset: BELOW_DAY }));
    } catch (error) {
      chat.tellError(error);
    }
  }

  // Sending goes to the end.
  const said = $derived(pending.findLast(isMessage)?.local);
  let known = untrack(() => said);
  $effect(() => {
    if (said && said !== known) untrack(() => void toOwnMessage());
    known = said ?? known;
  });

  /** The message may move the read mark before the end is loaded. */
  async function toOwnMessage() {
    const read = Math.max(marked, source.readSeq);
    await goTo("end", "end");
    const own = growing.length > 0 && !gone && (lines.pending(pending).at(-1) ?? lines.messages().findLast((line) => line.from === me));
    if (own) scroller.goTo(inSight(own));
    skipped ??= read;
    scroller.look();
  }

  /** A list that is being connected may yet move to messages that it has missed. Without a connection, it stays where it is. */
  const mayRead = $derived(live || (!isEmbedded && chat.isOffline && room.durability === "durable"));
  /** The read mark before it passed messages that were never on the screen. A button leads back to them. */
  let skipped = $state<Seq | null>(null);
  /** The last mark from this list. `source.readSeq` follows a moment later. */
  let marked: Seq = 0;

  /** `first`, `last`: the lines at the upper and the lower edge. */
  function markSeen(first: number, last: number) {
    if (focused && !lines.awaitsKey) inbox?.show(lines.list.slice(first, last + 1));
    const moves = focused && mayRead && !lines.awaitsKey && seen > source.readSeq;
    const read = skipped ?? (moves ? Math.max(marked, source.readSeq) : null);
    skipped = read !== null && lines.hasUnreadAbove(first, read) ? read : null;
    const from = Math.max(marked, source.readSeq);
    if (moves && lines.hasUnreadAbove(first, from)) inbox?.skip(from, seen);
    if (moves) source.markRead((marked = seen));
    if (focused && source.live) onseen?.(shown.entries, seen);
  }

  function toSkipped() {
    unread = { after: skipped!, upto: source.head };
    box.focus({ preventScroll: true });
    return toUnread();
  }

  function ignoreSkipped() {
    skipped = null;
    box.focus({ preventScroll: true });
  }

  // After a failure, the next connection tries again.
  $effect(() => {
    if (live) untrack(() => void retry());
  });

  async function retry() {
    if (!source.failed) return;
    source.failed = false;
    await source.open("end");
    scroller.look();
  }

  // What arrives at the end of the list is read at once, and never counts as unread.
  const reading = $derived(!thread && focused && scroller.atEnd && scroller.rendered.length > 0);
  $effect(() => {
    if (!reading) return;
    chat.reading = log.room;
    return () => (chat.reading = null);
  });

  /** After every movement: loads what comes next, and marks as read what was seen. */
  function moved(first: number, last: number) {
    if (!placed) return;
    if (first < AHEAD && shown.hasOlder && !source.failed) void source.older();
    if (last > lines.list.length - AHEAD && shown.hasNewer && !source.failed) void source.newer();
    seen = seenUpto(last);
    day = lines.dayOf(first);
    source.lookAt(seenUpto((first + last) >> 1));
    markSeen(first, last);
    remember(scroller.place);
    keepFocus();
  }

  /** The last entry above the lower edge. */
  let seen: Seq = 0;
  /** The day at the upper edge; undefined at the top of the list. */
  let day = $state.raw<DayLine>();
  let dayTimer = $state<ReturnType<typeof setTimeout>>();

  function onscroll() {
    // At its end, the list follows new messages by itself.
    if (scroller.atEnd) return;
    clearTimeout(dayTimer);
    dayTimer = setTimeout(() => (dayTimer = undefined), DAY_MS);
  }

  /** What the next visit begins with. */
  let here: KeptPlace | undefined;

  function remember(place: Place) {
    // Such as the line "New messages", which is not there next time.
    if (typeof place !== "string" && !place.key.startsWith("e")) return;
    // Without the server, the list may not be where it was asked to be.
    if (source.live && room.durability === "durable") here = { place, read: Math.max(seen, source.readSeq) };
    // Browsers allow only so many changes of the history.
    if (!scroller.resting || JSON.stringify(place) === JSON.stringify(router.recall(placeName))) return;
    router.remember(placeName, place);
    if (here) keepPlace(source.key, here);
  }

  /** Entries without a line of their own, such as reactions, are read with the message before them. */
  function seenUpto(last: number): Seq {
    for (let at = last + 1; at < lines.list.length; at++) {
      const line = lines.list[at]!;
      if (line.type === "message") return Math.min(line.seq - 1, lines.end);
      if (line.type === "events") return Math.min(line.events[0]!.seq - 1, lines.end);
    }
    return lines.end;
  }

  // What arrives while the window is elsewhere is new, too.
  $effect(() => {
    const [away, more] = [!focused, source.unreadCount > 0];
    untrack(() => {
      if (away && more && (!unread || source.readSeq >= unread.upto)) unread = { after: source.readSeq, upto: Infinity };
      if (!away && unread?.upto === Infinity && placed) unread = { after: unread.after, upto: source.head };
    });
  });

  function quote(seq: Seq | null): Quotation | null {
    if (seq === null) return null;
    void scroller.rendered;
    const line = lines.message(seq);
    if (!line) return log.quotation(seq) ?? null;
    const { from, text, files, masked } = line;
    return { from, text, files, masked: !!masked };
  }

  const mayReply = $derived(root === undefined && mayPost(room));
  const actions: MessageActions = $derived({
    react: (line, emoji) => menus.react(line, emoji),
    open: (what, line, anchor) => menus.open(what, line, anchor),
    ...(root === undefined && { thread: (line: MessageLine) => router.go(threadHref(room.id, line.root ?? line.seq)) }),
    ...(mayReply && { reply: (line: MessageLine) => onbegin({ type: "reply", line }) }),
    edit: (line) => onbegin({ type: "edit", line }),
    view: (line, file) => viewer.open(room.id, lines.messages(), line.seq, file.id),
  });

  function markUnread(line: MessageLine) {
    opened = null;
    source.markUnread(line.seq - 1);
    inbox?.renew(line.seq - 1);
    unread = { after: line.seq - 1, upto: Infinity };
  }

  /** Begins to edit the last message of the user. Returns whether there is one. */
  export function editLast(): boolean {
    const last = lines.messages().findLast((line) => mayEdit(line, me, room) && !line.masked && line.seq !== root);
    if (last) onbegin({ type: "edit", line: last });
    return !!last;
  }

  /** The list is one stop of the Tab key. Inside, the arrows go from message to message. */
  function onkeydown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey || (event.target as Element).closest(`button, a, ${PAGE_CONTENT}`)) return;
    const line = current === null ? undefined : lines.message(current);
    if (event.key === "ArrowUp" || event.key === "ArrowDown") step(event.key === "ArrowUp" ? -1 : 1);
    else if (event.key === "End") void toEnd();
    else if (event.key === "Escape") onwrite();
    else if (event.key === "Enter" && line && !line.masked)
      rows.querySelector<HTMLElement>(`[data-seq="${line.seq}"] .tools button`)?.focus();
    else return;
    event.preventDefault();
  }

  /** Moves the keyboard to the message before or after the current one; without one, to the lowest on the screen. */
  function step(by: number) {
    const all = lines.messages();
    const at = all.findIndex((line) => line.seq === current);
    const next = at < 0 ? lowest() : all[at + by];
    if (!next) return;
    current = next.seq;
    // The keyboard takes over from a pointer that rests on another message.
    pointer.seq = null;
    scroller.reveal(next.key);
    focusCurrent();
  }

  function lowest(): MessageLine | undefined {
    const edge = box.getBoundingClientRect().bottom;
    const seen = [...rows.querySelectorAll<HTMLElement>("[data-seq]")].findLast((row) => row.getBoundingClientRect().bottom <= edge + 1);
    return seen && lines.message(Number(seen.dataset["seq"]));
  }

  const focusCurrent = () => rows.querySelector<HTMLElement>(`[data-seq="${current}"]`)?.focus({ preventScroll: true });

  /** The element inside the list that has the keyboard, until it leaves the list. */
  let holder: Element | null = null;
  function onfocusin(event: FocusEvent) {
    holder = event.target as Element;
    inside = true;
    const seq = seqAt(holder);
    if (seq !== null) current = seq;
  }
  function onfocusout(event: FocusEvent) {
    const leave = () => ([holder, inside] = [null, false]);
    // A click on another product's page must keep the focus there. The same event comes for a line that is removed.
    if (isEmbedded && !event.relatedTarget) setTimeout(() => holder?.isConnected && holder !== focusedElement() && leave());
    if (event.relatedTarget && !box.contains(event.relatedTarget as Node)) leave();
  }
  /** Lines that leave the screen are removed. One that has the keyboard gives it to the list. */
  function keepFocus() {
    if (holder && !holder.isConnected && document.activeElement === document.body) box.focus({ preventScroll: true });
  }
</script>

<svelte:window onfocus={() => (hasFocus = true)} onblur={() => (hasFocus = false)} />
<svelte:document onvisibilitychange={() => (hasFocus = document.visibilityState === "visible" && document.hasFocus())} />

<div class="frame" class:cramped={frameHeight < CRAMPED_PX} bind:clientHeight={frameHeight}>
  {#if day && !isEmbedded}<div class="today" class:shown={dayTimer || dates}>
      <DayButton at={day.at} stop={0} onopen={openDates} />
    </div>{/if}
  {#if skipped !== null}
    <div class="skipped">
      <button class="button small" type="button" onclick={toSkipped}><Icon name="up" size={16} />{words.toFirstUnread}</button>
      <button class="button small" type="button" aria-label={words.ignoreSkipped} title={words.ignoreSkipped} onclick={ignoreSkipped}>
        <Icon name="close" size={16} />
      </button>
    </div>
  {/if}
  <!-- The list scrolls, so the keyboard must reach it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions, a11y_click_events_have_key_events, a11y_mouse_events_have_key_events -->
  <div
    class="box"
    role="log"
    aria-label={t.messages}
    aria-live="off"
    tabindex="0"
    bind:this={box}
    {onkeydown}
    {onscroll}
    onclick={focusTapped}
    onpointermove={pointer.move}
    onpointerover={pointer.over}
    onpointerleave={pointer.leave}
    {onfocusin}
    {onfocusout}
  >
    <div bind:this={before}></div>
    <div class="rows" bind:this={rows}>
      <!-- A streamed message keeps its elements when it ends, and with them what the user has selected or unfolded. -->
      {#each scroller.rendered as line ((line.type === "message" && line.formerKey) || line.key)}
        {#if line.type === "message"}
          <Message
            {line}
            room={room.id}
            {threads}
            active={active === line.seq}
            found={found === line.seq}
            quotation={quote(line.replyTo)}
            readers={readersOf?.(line.seq)}
            {actions}
          />
        {:else if line.type === "pending"}<Pending
            {line}
            intent={thread || threadOf(line.pending) === null ? intentOf(line, (seq) => lines.message(seq)) : null}
            onrewrite={onbegin}
          />
        {:else if line.type === "events"}<Events {line} room={room.id} />
        {:else if line.type === "day"}<div class="rule day">
            {#if isEmbedded}<p>{dayName(line.at)}</p>{:else}<h2 class:floats={line.key === day?.key}>
                <DayButton at={line.at} stop={-1} onopen={openDates} />
              </h2>{/if}
          </div>
        {:else if line.type === "replies"}<div class="rule replies">
            {#if thread?.size}<p>{t.replies(thread.size)}</p>{/if}
          </div>
        {:else if line.type === "new"}<div class="rule new"><p>{t.newMessages}</p></div>
        {:else if line.type === "hole"}<p class="mark soft" role="status">
            {chat.isOffline ? words.someNotLoaded : t.loadingMissed(line.hole.upto - line.hole.after)}
          </p>
        {:else if thread && (line.beginning || thread.failed)}<div class="start"></div>
        {:else if shown.blank && timeline.incarnation === null}
          <p class="mark soft" role="status">
            {shown.entries.length ? words.someNotLoaded : words.notLoaded}{#if source.failed}{" "}<button
                class="link"
                type="button"
                onclick={retry}
              >
                {t.tryAgain}
              </button>{/if}
          </p>
        {:else if line.beginning && isEmbedded}<p class="mark soft">{t.beginningOfChat}</p>
        {:else if line.beginning}<StartCard {room} oninvite={() => oninvite?.()} onsettings={() => onsettings?.()} />
        {:else if source.failed}<p class="mark soft">
            {t.loadFailed} <button class="link" type="button" onclick={retry}>{t.tryAgain}</button>
          </p>
        {:else}<p class="mark soft">{t.loadingOlder}</p>{/if}
      {/each}
    </div>
    <div bind:this={after}></div>
  </div>
  {#if !scroller.atEnd && scroller.rendered.length}
    <button class="button end" type="button" onclick={toNews}>
      <Icon name="down" size={16} />{source.unreadCount > 0 ? t.newCount(source.unreadCount) : t.jumpToNewest}
    </button>
  {/if}
  <div class="unseen" aria-live="polite">
    {#key spoken}<div>{spoken.text}</div>{/key}
  </div>
</div>

{#if thread?.failed}<p class="mark soft" role="alert">
    {reason(thread.pages.failure)} <button class="link" type="button" onclick={retry}>{t.tryAgain}</button>
  </p>{/if}

{#if !isEmbedded && dates}{#await loadDateMenu() then loaded}{#if loaded && dates}<loaded.default
        {...dates}
        onjump={toTime}
        onclose={() => (dates = null)}
      />{/if}{/await}{/if}
<MessageOptions bind:this={menus} bind:opened {room} {actions} {threads} onunread={isEmbedded ? undefined : markUnread} />

<style>
  .frame {
    position: relative;
    flex: 1;
    min-height: 0;
  }
  /* Nothing inside changes the layout outside. With a background of its own, scrolling paints nothing again. */
  .box {
    position: absolute;
    inset: 0;
    contain: strict;
    overflow-y: auto;
    overflow-anchor: none;
    overscroll-behavior: contain;
    scrollbar-gutter: stable;
    background: var(--page);
  }
  .box:focus-visible {
    outline-offset: -2px;
  }
  .rule {
    display: flex;
    align-items: center;
    gap: var(--s3);
    padding: var(--s3) var(--s4) var(--s1);
    font-size: var(--text-s);
    font-weight: 600;
    color: var(--soft);
  }
  .rule::before,
  .rule::after {
    content: "";
    flex: 1;
    height: 1px;
    background: var(--line);
  }
  .day {
    gap: 0;
    padding-top: var(--s2);
  }
  /* The name of the day at the upper edge covers a message, so it is shown only while the user scrolls or uses it. */
  .today {
    position: absolute;
    z-index: 1;
    inset: var(--s2) 0 auto;
    display: flex;
    justify-content: center;
    overflow: hidden;
    scrollbar-gutter: stable;
    padding: 2px 0;
    pointer-events: none;
    opacity: 0;
    transition: opacity var(--quick);
  }
  .today:is(.shown, :hover, :has(:global(:focus-visible))) {
    opacity: 1;
  }
  .today:is(.shown, :hover) > :global(*) {
    pointer-events: auto;
  }
  .skipped {
    position: absolute;
    z-index: 1;
    top: var(--s2);
    left: 50%;
    display: flex;
    gap: var(--s1);
    white-space: nowrap;
    transform: translateX(-50%);
  }
  .today + .skipped {
    top: 2.75rem;
  }
  .skipped button {
    border-radius: 18px;
    box-shadow: var(--shadow);
  }
  .today:is(.shown, :hover) ~ .box .floats {
    opacity: 0;
    pointer-events: none;
  }
  .replies {
    padding-top: var(--s2);
    font-weight: 400;
  }
  /* As high without a count as with one, so that the first reply does not move when it is stored. */
  .replies::before {
    content: "\200b";
    flex: none;
    height: auto;
    margin-inline-end: calc(-1 * var(--s3));
  }
  .start {
    height: var(--s2);
  }
  .new {
    color: var(--accent);
  }
  .new::before,
  .new::after {
    background: var(--accent);
  }
  @media (forced-colors: active) {
    .rule::before,
    .rule::after {
      background: CanvasText;
    }
  }
  .mark {
    padding: var(--s4);
    font-size: var(--text-m);
    text-align: center;
  }
  /* Without a top layer, containment would cut off the menus of messages. */
  @supports not selector(:popover-open) {
    .box {
      contain: size;
    }
  }
  .end {
    position: absolute;
    left: 50%;
    bottom: var(--s3);
    border-radius: 18px;
    box-shadow: var(--shadow);
    transform: translateX(-50%);
    animation: rise 140ms ease-out;
  }
  .cramped :is(.end, .skipped, .today) {
    display: none;
  }
  @keyframes rise {
    from {
      opacity: 0;
      transform: translate(-50%, 8px);
    }
  }
</style>
