<script lang="ts">
  import { Refusal, type FoundMessage, type TextPart } from "@rookery/sdk";
  import { onMount, tick, untrack } from "svelte";
  import { chat } from "./lib/chat.svelte.js";
  import { shortcodes } from "./lib/composer/emoji.svelte.js";
  import { recoverFocus } from "./lib/composer/fields.js";
  import { partsWithEmoji } from "./lib/search/excerpt.js";
  import { needRooms } from "./lib/rooms/older.svelte.js";
  import { unjoinedNames } from "./lib/rooms/unjoined.js";
  import { isolated, isRightToLeft } from "./lib/markup/direction.js";
  import { FilterChoices, type FilterChoice } from "./lib/search/filterchoices.svelte.js";
  import { askable, finishedFilter, openFilter, unknownFilter, withLinkedRooms } from "./lib/search/filters.js";
  import { presentHits } from "./lib/search/present.js";
  import { watchOnScreen } from "./lib/people/watch.svelte.js";
  import { worded } from "./lib/search/wording.js";
  import { shortMoment, t, wholeMoment } from "./lib/settings/language.svelte.js";
  import { layer } from "./lib/navigation/layers.js";
  import { fieldsOf, reason } from "./lib/errors/reasons.js";
  import { roomHref, router, threadHref } from "./lib/navigation/route.svelte.js";
  import { isSearchPrivate, MessageSearch, searchPanel, type FoundOrder } from "./lib/search/search.svelte.js";
  import Avatar from "./parts/Avatar.svelte";
  import Icon from "./parts/Icon.svelte";
  import NewsCount from "./parts/NewsCount.svelte";
  import RoomSign from "./parts/RoomSign.svelte";
  import { searchTexts as words } from "./texts/search.js";

  /** On narrow screens the panel covers the room. */
  const isOnTop = () => matchMedia("(max-width: 62.5em)").matches;
  const search = new MessageSearch(chat.rookery.rest);
  const onclose = () => (searchPanel.text = null);
  let order = $state<FoundOrder>("newest");
  let box: HTMLElement;
  let field: HTMLInputElement;
  const id = $props.id();
  const choices = new FilterChoices();
  /** Where the user has typed last, as long as the text is this one. Null: at its end. */
  let caret = $state.raw<{ text: string; at: number } | null>(null);
  /** The text for which the user has closed the choices. */
  let dismissed = $state<string | null>(null);

  const text = $derived(searchPanel.text ?? "");
  const filter = $derived(text === dismissed ? null : openFilter(text, caret?.text === text ? caret.at : text.length));
  const prefix = $derived(searchPanel.filters.map((filter) => `${filter} `).join(""));
  const query = $derived(withLinkedRooms(askable(prefix + text), chat.rooms));
  const unknown = $derived(unknownFilter(text));
  const isPrivate = $derived(isSearchPrivate(chat.rooms));
  /** Undefined until the code for encrypted rooms is loaded. The server receives nothing meanwhile. */
  const onDevice = $derived(isPrivate ? chat.encryption?.deviceSearch() : undefined);
  /** What the server receives. */
  const asked = $derived(isPrivate ? (onDevice?.sendable ?? "") : query);
  const maySendNames = $derived(!isPrivate || (onDevice?.serverUse === "while_typing" && asked === query));
  /** When the search began. */
  const mark = $derived((void [query, asked, order], chat.messages.mark));
  const hits = $derived(presentHits(onDevice?.mergedWith(search) ?? search.found, mark));
  needRooms(() => hits.map(({ room }) => room).filter((room) => !search.otherRooms.has(room)));
  const hasMore = $derived(search.hasMore || !!onDevice?.hits.hasMore);
  const isAnswered = $derived((asked ? search.answered && !search.failure : !!onDevice?.coverage) && !onDevice?.isLoading);
  /** Half a name is no mistake. */
  const isChoosing = $derived(choices.all.length > 0 || choices.isAsking);
  const failure = $derived(isChoosing && search.failure instanceof Refusal && search.failure.code === "invalid" ? null : search.failure);

  $effect(() => {
    const [device, text, sort] = [onDevice, query, order];
    untrack(() => device?.begin(text, sort));
  });
  $effect(() => {
    const [text, sort] = [asked, order];
    untrack(() => search.begin(text, sort));
  });
  $effect(() => {
    const [open, mayAsk] = [filter, maySendNames];
    return untrack(() => choices.offer(open, mayAsk));
  });
  // No frames arrive for rooms that the user has not joined.
  $effect(() => chat.rookery.connection.on("awake", () => search.otherRooms.forEach((room) => chat.messages.doubt(room))));
  onMount(() => {
    const before = document.activeElement;
    field.focus();
    const closed = isOnTop() ? layer(onclose) : () => {};
    return () => {
      search.end();
      onDevice?.end();
      closed();
      void tick().then(() => recoverFocus(before));
    };
  });

  function open({ room, seq, thread }: FoundMessage) {
    if (isOnTop()) onclose();
    router.go(thread ? threadHref(room, thread, seq) : roomHref(room, seq));
  }

  function more() {
    if (search.hasMore) void search.more();
    if (onDevice?.hits.hasMore) onDevice.more();
  }

  /** A filter without a value goes into the field, where the user completes it. */
  function add(filter: string) {
    if (filter.endsWith(":")) searchPanel.text = `${text.trimEnd()} ${filter}`.trimStart();
    else searchPanel.filters = [...new Set([...searchPanel.filters, filter])];
    dismissed = null;
    field.focus();
  }

  function remove(filter: string) {
    searchPanel.filters = searchPanel.filters.filter((one) => one !== filter);
    searchPanel.text = text
      .split(" ")
      .filter((word) => word !== filter)
      .join(" ");
    field.focus();
  }

  async function choose(choice: FilterChoice) {
    if (!filter) return;
    // A filter with a minus stays in the field, as it was typed.
    const isExcluded = text[filter.start - 1] === "-";
    const before = text.slice(0, filter.start) + (isExcluded ? choice.text : "");
    searchPanel.text = before + text.slice(filter.end).trimStart();
    if (!isExcluded) add(choice.text.trim());
    // Loads the name for the filter's label.
    if (choice.person) chat.profile(choice.person.id);
    caret = { text: searchPanel.text, at: before.length };
    await tick();
    field.focus();
    field.setSelectionRange(before.length, before.length);
  }

  function oninput() {
    const finished = finishedFilter(field.value);
    if (finished) {
      searchPanel.text = field.value = field.value.slice(0, -finished.length - 1);
      add(finished);
    }
    caret = { text: field.value, at: field.selectionStart ?? field.value.length };
    dismissed = null;
  }

  /** The arrows go from choice to choice while there are some, and else from hit to hit. */
  function onkeydown(event: KeyboardEvent) {
    const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const chosen = event.target === field ? choices.all[choices.at] : undefined;
    if (chosen && by) choices.move(by);
    else if (chosen && event.key === "Enter") void choose(chosen);
    else if (chosen && event.key === "Escape") dismissed = text;
    else if (event.target === field && event.key === "Enter" && onDevice?.isForEnter) onDevice.askServer();
    // Holding the key to clear the field must not widen the search.
    else if (event.target === field && event.key === "Backspace" && !text && !event.repeat)
      searchPanel.filters = searchPanel.filters.slice(0, -1);
    else if (event.key === "Escape") onclose();
    else if (by) {
      const all = [...box.querySelectorAll<HTMLElement>("li .item")];
      const at = all.indexOf(document.activeElement as HTMLElement) + by;
      (all[at] ?? (at < 0 ? field : undefined))?.focus();
    } else return;
    event.preventDefault();
  }

  const titleOf = (room: string): string => {
    const listed = chat.room(room);
    return listed ? chat.title(listed) : (unjoinedNames.get(room) ?? t.aRoom);
  };
  const isUnjoined = (room: string): boolean => search.otherRooms.has(room) && !chat.room(room)?.role;
  /** The server's words about a query that can't be understood. */
  const problem = (error: unknown): string => fieldsOf(error)[0]?.message || reason(error);
</script>

{#snippet parts(all: TextPart[])}{#each all as part}{#if part.hit}<mark>{part.text}</mark>{:else}{part.text}{/if}{/each}{/snippet}

<!-- The keys are for the fields and buttons inside. -->
<!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
<aside class="search" aria-label={t.searchMessages} {onkeydown}>
  <header>
    <Icon name="search" />
    <input
      type="search"
      aria-label={t.searchMessages}
      placeholder={t.searchMessages}
      bind:this={field}
      bind:value={searchPanel.text}
      maxlength={Math.max(0, 500 - prefix.length)}
      enterkeyhint="search"
      autocomplete="off"
      autocapitalize="none"
      spellcheck="false"
      {oninput}
      aria-autocomplete="list"
      aria-controls={choices.all.length ? id : undefined}
      aria-activedescendant={choices.all.length ? `${id}-${choices.at}` : undefined}
    />
    <button class="icon-button" type="button" aria-label={t.closeSearch} title={t.close} onclick={onclose}><Icon name="close" /></button>
    <NewsCount />
  </header>
  <div class="filters">
    {#each searchPanel.filters.filter((filter) => !(filter in words.filters)) as filter (filter)}
      <button class="button small chosen" type="button" aria-label={words.removeFilter(worded(filter))} onclick={() => remove(filter)}>
        <span class="cut">{worded(filter)}</span><Icon name="close" size={14} />
      </button>
    {/each}
    {#each Object.entries(words.filters) as [filter, label] (filter)}
      {@const isOn = filter.endsWith(":") ? undefined : (prefix + text).split(" ").includes(filter)}
      <button class="button small" type="button" aria-pressed={isOn} onclick={() => (isOn ? remove(filter) : add(filter))}>{label}</button>
    {/each}
    <label class="unseen" for="search-order">{t.order}</label>
    <select id="search-order" bind:value={order}>
      <option value="newest">{t.newestFirst}</option>
      <option value="best">{t.bestFirst}</option>
    </select>
  </div>
  {#if choices.all.length}
    <div
      class="choices"
      {id}
      role="listbox"
      aria-label={filter?.name === "from" ? t.people : filter?.name === "in" ? t.rooms : t.filterValues}
    >
      {#each choices.all as choice, at (at)}
        {@const { label, more, person, room } = choice}
        <button
          class="item"
          id="{id}-{at}"
          type="button"
          role="option"
          tabindex="-1"
          aria-selected={at === choices.at}
          onpointermove={() => (choices.at = at)}
          onclick={() => choose(choice)}
        >
          {#if person}<Avatar size="small" name={label} colour={person.colour} avatar={person.avatar} />{:else if room}<RoomSign
              {room}
            />{/if}
          <span class="cut" dir="auto">{label}</span>
          {#if more}<span class="soft tiny">{more}</span>{/if}
        </button>
      {/each}
      {#if choices.isCut}<p class="soft tiny" aria-hidden="true">{t.typeForMore}</p>{/if}
    </div>
  {/if}
  <div class="found" bind:this={box}>
    {#if onDevice}{@render chat.encryption?.searchPlaces(onDevice)}{/if}
    {#if !search.complete}<p class="note">{t.stillIndexing}</p>{/if}
    <p class="unseen" aria-live="polite">
      {#if isAnswered && hits.length}{#key search.found}<span>{words.hitCount(hits.length, hasMore)}</span>{/key}{/if}
    </p>
    <ul aria-label={t.foundMessages}>
      {#each hits as found (`${found.room} ${found.seq}`)}
        {@const author = chat.profile(found.from)}
        <li {@attach watchOnScreen(found.from)}>
          <button class="item" type="button" onclick={() => open(found)}>
            <Avatar name={chat.name(found.from)} colour={chat.colour(found.from)} avatar={author?.avatar} />
            <span class="grow">
              <span class="head">
                <strong class="cut" dir="auto">{chat.author(found.from)}</strong>
                <time class="soft tiny" datetime={new Date(found.at).toISOString()} title={wholeMoment(found.at)}>
                  {shortMoment(found.at)}
                </time>
              </span>
              <span class="soft tiny cut">
                {(found.thread ? words.inThreadOf : words.inRoom)(
                  isolated(titleOf(found.room)),
                )}{#if isUnjoined(found.room)}{` · ${words.notJoined}`}{/if}
              </span>
              {#if found.text.length}<span class="text" dir={isRightToLeft(found.text.map(({ text }) => text).join("")) ? "rtl" : "auto"}>
                  {@render parts(partsWithEmoji(found.text, (text) => shortcodes.replace(text)))}
                </span>{/if}
              {#each found.files as name, at (at)}<span class="file">
                  <Icon name="attach" size={14} /><span class="cut" dir="auto">{@render parts(name)}</span>
                </span>{/each}
            </span>
          </button>
        </li>
      {/each}
    </ul>
    {#if failure}<p class="note danger" role="alert">{problem(failure)}</p>
    {:else if isAnswered && !hits.length && !hasMore}<p class="soft none" role="status">
        {onDevice?.isForEnter && !asked ? words.pressEnter : onDevice?.coverage ? words.nothingSoFar : t.nothingFound}{#if unknown}<br
          />{words.unknownFilter(unknown)}{/if}
      </p>{/if}
    {#if hasMore}<button class="button small" type="button" onclick={more}>{t.showMore}</button>{/if}
  </div>
</aside>

<style>
  .search {
    display: flex;
    flex-direction: column;
    min-width: 0;
    height: 100dvh;
    border-inline-start: 1px solid var(--line);
    background: var(--page);
  }
  header {
    display: flex;
    align-items: center;
    gap: var(--s2);
    height: var(--head);
    flex: none;
    padding: 0 var(--s2) 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  input {
    flex: 1;
    min-width: 0;
    padding: 0;
    border: 0;
    background: none;
    font-size: var(--text-l);
    appearance: none;
  }
  input::-webkit-search-cancel-button {
    display: none;
  }
  .filters {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1);
    padding: var(--s2) var(--s3);
  }
  .filters .button,
  select {
    min-height: 1.75rem;
    border: 1px solid var(--line);
    border-radius: 1rem;
    font-size: var(--text-m);
    font-weight: 450;
  }
  .filters .chosen {
    max-width: 100%;
    gap: var(--s1);
    padding-inline-end: var(--s2);
  }
  .filters .chosen,
  .filters [aria-pressed="true"] {
    border-color: var(--accent);
    background: var(--accent-wash);
  }
  select {
    padding: 0 var(--s2);
    background: var(--raised);
  }
  .choices {
    flex: none;
    padding: 0 var(--s2) var(--s2);
    border-bottom: 1px solid var(--line);
  }
  .choices .item[aria-selected="false"] {
    background: none;
  }
  .found {
    flex: 1;
    min-height: 0;
    padding: 0 var(--s2) var(--s4);
    overflow-y: auto;
    overscroll-behavior: contain;
  }
  li .item {
    align-items: flex-start;
    padding: var(--s2);
    font-size: var(--text-l);
  }
  .head {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    line-height: 1.25;
  }
  .head strong {
    font-weight: 650;
  }
  time {
    flex: none;
  }
  .file {
    display: flex;
    align-items: center;
    gap: var(--s1);
    width: fit-content;
    max-width: 100%;
    margin-top: var(--s1);
    padding: 2px var(--s2);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    font-size: var(--text-m);
  }
  .item .text {
    text-align: start;
  }
  .text {
    display: -webkit-box;
    overflow: hidden;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 4;
    line-clamp: 4;
  }
  mark {
    border-radius: 3px;
    background: var(--found);
    color: inherit;
    font-weight: 650;
  }
  .none {
    padding: var(--s5);
    text-align: center;
  }
  @media (max-width: 62.5em) {
    .search {
      position: fixed;
      inset: 0 0 0 auto;
      z-index: 6;
      width: min(420px, 100vw);
      box-shadow: var(--shadow);
    }
  }
</style>
