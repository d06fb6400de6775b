<script lang="ts">
  import type { Id, Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { listBadgeOf } from "../lib/messages/author.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isActive } from "../lib/people/profiles.js";
  import { Directory } from "../lib/people/directory.svelte.js";
  import { Highlighted, inSight } from "../lib/input/highlighted.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { directoryTexts as words } from "../texts/directory.js";
  import Avatar from "./Avatar.svelte";
  import AccountBadge from "./AccountBadge.svelte";
  import Failure from "./Failure.svelte";

  /**
   * `without`: people who are not listed. `full`: nobody else can be chosen. `ondone`: Enter in the empty field. `everybody`: lists
   * all people, the user too, while the field is empty. `first` are at the top of that list.
   */
  let {
    act,
    onchoose,
    ondone,
    without = [],
    full = false,
    everybody = false,
    first = [],
  }: {
    act: string;
    onchoose: (profile: Profile) => void;
    ondone?: () => void;
    without?: Id[];
    full?: boolean;
    everybody?: boolean;
    first?: Profile[];
  } = $props();
  let prefix = $state("");
  let found = $state.raw<Profile[]>([]);
  let isCut = $state(false);
  let searched = $state("");
  let failure = $state.raw<unknown>(null);
  let field: HTMLInputElement;
  const directory = untrack(() => (everybody ? new Directory(first) : null));
  const listed = $derived(searched ? found : (directory?.people ?? []));
  const shown = $derived(full ? [] : listed.filter((profile) => !without.includes(profile.id)));
  /** In the empty field, Enter takes somebody only after the user has gone into the list. */
  let isBrowsing = $state(false);
  const id = $props.id();
  const wanted = $derived(prefix.trim().replace(/^@/, "").toLowerCase());
  /** The answer to an earlier text has nobody whom Enter would take. */
  const highlighted = new Highlighted(
    () => (searched === wanted && (wanted || isBrowsing) ? shown : []),
    ({ id }) => id,
  );
  /** Enter came before the answer. */
  let isEntered = false;

  void directory?.more();

  $effect(() => {
    isEntered = isBrowsing = false;
    highlighted.goTo(null);
    if (!wanted) {
      found = [];
      searched = "";
      return;
    }
    const pause = setTimeout(() => void search(wanted), 200);
    return () => clearTimeout(pause);
  });

  /** For the next name. */
  export function clear() {
    prefix = "";
    isBrowsing = false;
    highlighted.goTo(null);
    field.focus();
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key === "ArrowDown" && !wanted && !isBrowsing) {
      isBrowsing = true;
      return event.preventDefault();
    }
    if (highlighted.onkeydown(event, onchoose) || event.key !== "Enter") return;
    event.preventDefault();
    if (wanted) isEntered = true;
    else ondone?.();
  }

  async function search(text: string) {
    try {
      const limit = everybody ? 50 : 10;
      const page = await chat.rookery.rest.findUsers(text, limit);
      if (text !== wanted) return;
      found = page.items.filter((profile) => everybody || (profile.id !== chat.me?.id && isActive(profile)));
      chat.rookery.people.learn(found);
      isCut = page.items.length >= limit;
      searched = text;
      failure = null;
      // Only where there is no doubt who was meant.
      const meant = shown.length === 1 ? shown[0] : shown.find(({ name }) => name === text);
      if (isEntered && meant) onchoose(meant);
    } catch (error) {
      failure = error;
    }
  }
</script>

<div class="field">
  <label for={id}>{t.name}</label>
  <!-- svelte-ignore a11y_autofocus -->
  <input
    class="input"
    {id}
    type="search"
    bind:this={field}
    disabled={full}
    bind:value={prefix}
    {onkeydown}
    placeholder={t.searchByName}
    autocomplete="off"
    autocapitalize="none"
    spellcheck="false"
    autofocus
  />
</div>
<Failure error={failure ?? directory?.failure} />
<ul class:everybody aria-live={searched ? "polite" : "off"}>
  {#each shown as profile (profile.id)}
    {@const isMe = profile.id === chat.me?.id}
    {@const name = profile.display_name + (isMe ? t.isYou : "")}
    {@const status = everybody ? chat.presence.get(profile.id) : undefined}
    {@const about = isMe ? words.notes : chat.statusText(profile.id)?.text}
    <li {@attach everybody && watchOnScreen(profile.id)}>
      <button
        class="item"
        type="button"
        data-highlighted={highlighted.is(profile)}
        {@attach highlighted.is(profile) && inSight}
        onpointermove={() => highlighted.goTo(profile)}
        onfocus={() => highlighted.goTo(profile)}
        onclick={() => onchoose(profile)}
        aria-label={[`${act} ${name}`, `@${profile.name}`, about, listBadgeOf(profile), status && t.status[status]]
          .filter(Boolean)
          .join(", ")}
      >
        <Avatar name={profile.display_name} colour={profile.colour} avatar={profile.avatar} {status} />
        <span class="grow">
          <span class="cut name" dir="auto">{name}</span>
          <span class="soft tiny cut">
            @{profile.name}{#if about}{" · "}<bdi>{about}</bdi>{/if}
          </span>
        </span>
        <AccountBadge {profile} withState />
        <span class="act soft tiny" data-text={act}></span>
      </button>
    </li>
  {:else}
    {#if searched}<li class="soft">{t.nobodyFound}</li>{/if}
  {/each}
  {#if searched && isCut}<li class="soft tiny">{t.typeForMore}</li>{/if}
  {#if !searched && !full && directory?.hasMore}<li>
      <button class="item more" type="button" onclick={() => directory.more()}>{t.showMore}</button>
    </li>{/if}
</ul>

<style>
  /* The dialog keeps its height, so that nothing moves while the user types. */
  .everybody {
    height: min(21rem, 42dvh);
    margin: 0 calc(-1 * var(--s2));
    overflow-y: auto;
    overscroll-behavior: contain;
  }
  .item {
    min-height: 3rem;
    outline-offset: -2px;
  }
  /* The label of the button begins with this word. */
  .act::after {
    content: attr(data-text);
  }
  .more {
    justify-content: center;
    color: var(--accent);
  }
  .name {
    font-size: var(--text-l);
    font-weight: 550;
  }
</style>
