<script lang="ts" generics="T extends { key: string; isNew?: boolean }">
  import { onMount, tick, untrack, type Snippet } from "svelte";
  import { MediaQuery } from "svelte/reactivity";
  import { focusField } from "../lib/composer/fields.js";
  import { parseRoute, router } from "../lib/navigation/route.svelte.js";
  import { AIMING_MS } from "../lib/timeline/listpointer.svelte.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import Icon from "../parts/Icon.svelte";
  import NewsCount from "../parts/NewsCount.svelte";
  import { words } from "../texts/attention.js";
  import { views } from "./views.svelte.js";

  /** The frame of a view: its header, its rows, and their keys. */
  let {
    title,
    items,
    hrefOf,
    onopen,
    onkey,
    tools,
    row,
    actions,
    status,
  }: {
    title: string;
    items: readonly T[];
    /** The conversation that an item opens. Null if only `onopen` acts. */
    hrefOf: (item: T) => string | null;
    onopen?: (item: T) => void;
    /** Receives the keys that the frame does not use, with the item that has the focus. Returns whether it has used the key. */
    onkey?: (event: KeyboardEvent, item: T | undefined) => boolean;
    /** Above the rows, such as filters. */
    tools?: Snippet;
    /** The content of an item's button. */
    row: Snippet<[T]>;
    /** Further buttons of an item. */
    actions?: Snippet<[T]>;
    /** Below the rows: that there are none, a failure, or a button for more. */
    status: Snippet;
  } = $props();

  const narrow = new MediaQuery("max-width: 45em");
  let box: HTMLElement;

  /** The rows stand still while the pointer moves over them. */
  let held = $state.raw<readonly T[] | null>(null);
  let holdTimer: ReturnType<typeof setTimeout> | undefined;
  const shown = $derived(held ?? items);
  const release = () => (held = null);

  function hold() {
    held = shown;
    clearTimeout(holdTimer);
    holdTimer = setTimeout(release, AIMING_MS);
  }

  const openedAt = $derived(shown.findIndex(({ key }) => key === views.opened?.key));
  /** Where the opened item was before it left the list. */
  let lastAt = 0;
  $effect(() => void (openedAt >= 0 && (lastAt = openedAt)));
  const isAtOpened = $derived.by(() => {
    const [here, there] = [router.current, parseRoute(views.opened?.href ?? "")];
    return here.page === "room" && there.page === "room" && here.room === there.room;
  });

  const buttons = (): HTMLElement[] => [...box.querySelectorAll<HTMLElement>("li > .item")];
  const focusedAt = (): number => buttons().findIndex((button) => button.parentElement!.contains(document.activeElement));
  const focusAt = (at: number) => (buttons()[Math.max(0, Math.min(at, shown.length - 1))] ?? box).focus();

  export function focusAfter(item: T) {
    focusAt(shown.indexOf(item) + 1);
  }

  onMount(() => {
    const list = { step, focus: () => focusAt(lastAt) };
    views.list = list;
    // A dialog that has opened the view first returns the focus to where it was.
    void tick().then(() => box && list.focus());
    return () => void (views.list === list && (views.list = undefined));
  });

  // A row that is moved or removed loses the focus. The frame itself has the focus only until there are rows.
  $effect.pre(() => {
    void shown;
    const [focused, at] = [document.activeElement as HTMLElement, box ? focusedAt() : -1];
    if (at >= 0 || focused === box)
      void tick().then(() => {
        if (!box || (document.activeElement !== document.body && document.activeElement !== box)) return;
        if (at >= 0 && focused.isConnected) focused.focus();
        else focusAt(at);
      });
  });

  let isOpening = false;
  $effect(() => {
    if (router.current.page === "view") untrack(() => focusAt(lastAt));
    else if (isOpening) void tick().then(focusField);
    isOpening = false;
  });

  function open(item: T) {
    const href = hrefOf(item);
    views.opened = { key: item.key, href: href ?? "" };
    isOpening = href !== null;
    onopen?.(item);
    if (href !== null) router.go(href);
  }

  function step(by: 1 | -1, toNew: boolean) {
    const [before, after] = [shown.slice(0, lastAt), shown.slice(lastAt + Number(openedAt >= 0))];
    const others = by > 0 ? [...after, ...before] : [...after, ...before].reverse();
    const next = toNew ? others.find(({ isNew }) => isNew) : by > 0 ? after[0] : before.at(-1);
    if (!next) return;
    buttons()[shown.indexOf(next)]!.scrollIntoView({ block: "nearest" });
    open(next);
  }

  const close = () => views.close();

  function onkeydown(event: KeyboardEvent) {
    const { key, ctrlKey, metaKey, altKey, shiftKey } = event;
    if (ctrlKey || metaKey || altKey || shiftKey || (event.target as Element).closest("dialog, [popover]")) return;
    const at = focusedAt();
    const to = { ArrowUp: at - 1, ArrowDown: at + 1, Home: 0, End: Infinity }[key];
    if (to !== undefined) focusAt(to);
    else if (key === "Escape") close();
    else if (!onkey?.(event, shown[at])) return;
    release();
    event.preventDefault();
  }
</script>

<!-- The keys and clicks are for the buttons inside. -->
<!-- svelte-ignore a11y_no_static_element_interactions -->
<section
  class="list-view"
  role={narrow.current ? "main" : undefined}
  aria-label={title}
  tabindex="-1"
  bind:this={box}
  {onkeydown}
  onclick={release}
>
  <header>
    <h1 class="grow cut">{title}</h1>
    <button class="icon-button" type="button" aria-label={words.closeView(title)} title="{words.closeView(title)} (Esc)" onclick={close}>
      <Icon name={narrow.current ? "back" : "close"} />
    </button>
    <span class="without-sidebar"><NewsCount always /></span>
  </header>
  <div class="without-sidebar"><ConnectionNote /></div>
  {@render tools?.()}
  <div class="rows">
    <ul onpointermove={hold} onpointerleave={release}>
      {#each shown as item, at (item.key)}
        <li>
          <button class="item" type="button" aria-current={isAtOpened && at === openedAt ? "page" : undefined} onclick={() => open(item)}>
            {@render row(item)}
          </button>
          {#if actions}<span class="actions">{@render actions(item)}</span>{/if}
        </li>
      {/each}
    </ul>
    <div class="status soft" role="status">{@render status()}</div>
  </div>
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
    border-inline-end: 1px solid var(--line);
    border-radius: 0;
    background: var(--page);
    outline: none;
  }
  header {
    display: flex;
    align-items: center;
    flex: none;
    min-height: var(--head);
    padding-inline: var(--s4) var(--s2);
    border-bottom: 1px solid var(--line);
  }
  h1 {
    font-size: var(--text-xl);
    letter-spacing: 0;
  }
  .rows {
    flex: 1;
    padding: var(--s2);
    overflow-y: auto;
    overscroll-behavior: contain;
  }
  li {
    display: flex;
    align-items: flex-start;
    border-radius: var(--radius);
  }
  li:has(> [aria-current]) {
    background: var(--accent-wash);
  }
  li > .item {
    flex: 1;
    align-items: flex-start;
    min-width: 0;
    padding: var(--s2);
    outline-offset: -2px;
  }
  li > .item:hover {
    background: none;
  }
  .actions {
    display: flex;
    flex: none;
    min-width: var(--tap);
  }
  .status {
    display: grid;
    gap: var(--s2);
    justify-items: center;
    padding: var(--s4);
    font-size: var(--text-m);
    text-align: center;
  }
  @media (hover: hover) {
    li:hover:not(:has(> [aria-current])) {
      background: var(--hover);
    }
  }
  @media (min-width: 70.01em) {
    .without-sidebar {
      display: none;
    }
  }
  @media (max-width: 45em) {
    section {
      border: 0;
    }
    header {
      padding-inline-start: var(--s1);
    }
    h1 {
      order: 1;
    }
  }
</style>
