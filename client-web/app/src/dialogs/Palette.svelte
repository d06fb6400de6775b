<script lang="ts" module>
  import { chat } from "../lib/chat.svelte.js";
  import { EveryRoom, type Listing } from "../lib/rooms/everyroom.js";

  const everyRoom = new EveryRoom(chat.rookery.rest);
</script>

<script lang="ts">
  import type { ListedRoom, Profile, RestRoom } from "@rookery/sdk";
  import { listBadgeOf } from "../lib/messages/author.js";
  import { isActive } from "../lib/people/profiles.js";
  import { loadNamed } from "../lib/rooms/older.svelte.js";
  import { iconOf } from "../lib/rooms/conversations.js";
  import { fold } from "../lib/search/fold.js";
  import { Highlighted, inSight } from "../lib/input/highlighted.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { closeOnBackdrop, modal } from "../lib/navigation/layers.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { isSearchPrivate, searchPanel } from "../lib/search/search.svelte.js";
  import { steadyNow } from "../lib/time/steady.js";
  import Avatar from "../parts/Avatar.svelte";
  import AvatarImage from "../parts/AvatarImage.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import { searchTexts as words } from "../texts/search.js";

  /** A command of the application. */
  export interface Command {
    name: string;
    icon: IconName;
    run: () => void;
  }

  let { commands, onclose }: { commands: Command[]; onclose: () => void } = $props();

  interface Choice {
    key: string;
    /** Spoken instead of the text; `more` follows. */
    label: string;
    text: string;
    more: string;
    icon?: IconName;
    face?: Profile;
    /** The picture of a room. */
    avatar?: string | undefined;
    unread?: number;
    keepsOpen?: true;
    run: () => unknown;
  }

  interface Group {
    name: string;
    choices: Choice[];
    /** There may be more than these. */
    isCut?: boolean;
  }

  const PAUSE_MS = 120;
  const MOST = 8;
  const id = $props.id();
  let text = $state("");
  let people = $state.raw<Profile[]>([]);
  let rooms = $state.raw<RestRoom[]>([]);
  /** The text that the server has answered. */
  let searched = $state("");
  /** Whether that answer had only some of the user's rooms with this name. */
  let lacksOwn = $state(false);
  /** Enter came before the answer. */
  let isEntered = false;
  /** The text may be meant for the search in encrypted rooms, so the server receives it only on request. */
  const isPrivate = $derived(isSearchPrivate(chat.rooms));
  /** Loaded instead of asking the server for the user's rooms with this name. */
  let listing = $state.raw<Listing>();
  const needsListing = $derived(isPrivate && chat.hasMoreRooms && !!text.trim());
  const order = new FixedOrder<ListedRoom>(({ id }) => id);

  /** Every word has to begin a word of the name. */
  function fits(name: string): boolean {
    const found = ` ${fold(name).replace(/[-_.#@]/g, " ")}`;
    return fold(text)
      .trim()
      .split(/[\s\-_.#@]+/)
      .every((word) => found.includes(` ${word}`));
  }

  const groups = $derived.by((): Group[] => {
    const wanted = text.trim();
    const all = [...chat.rooms, ...(listing?.rooms.filter(({ id }) => !chat.room(id)) ?? [])];
    const unreadFirst = [...all].sort((a, b) => Number(chat.unreadOf(b) > 0) - Number(chat.unreadOf(a) > 0));
    const own = order.of(unreadFirst).filter((room) => fits(`${chat.title(room)} ${room.peer?.name ?? ""}`));
    const known = new Set(all.flatMap((room) => [room.id, room.peer?.id ?? room.id]));
    const here: Group[] = [
      {
        name: t.yourRooms,
        isCut: own.length > MOST || (wanted && searched === wanted ? lacksOwn : chat.hasMoreRooms && !listing?.isComplete),
        choices: own.slice(0, MOST).map((room) => ({
          key: room.id,
          label: chat.title(room),
          text: chat.title(room),
          more: room.topic ?? "",
          unread: chat.unreadOf(room),
          run: () => router.go(roomHref(room.id)),
          ...(room.peer ? { face: chat.profiles.get(room.peer.id) ?? room.peer } : { icon: iconOf(room), avatar: room.avatar }),
        })),
      },
      {
        name: t.commands,
        choices: commands
          .filter((command) => fits(command.name))
          .map((command) => ({
            key: command.name,
            label: command.name,
            text: command.name,
            more: "",
            icon: command.icon,
            run: command.run,
          })),
      },
    ];
    // What waits for the server comes last, and so moves nothing.
    const answered: Group[] =
      !wanted || searched !== wanted
        ? []
        : [
            {
              name: t.people,
              isCut: people.length >= MOST - 1,
              choices: people
                .filter((one) => !known.has(one.id))
                .slice(0, MOST)
                .map((one) => ({
                  key: one.id,
                  label: t.writeTo(one.display_name),
                  text: one.display_name,
                  more: `@${one.name}`,
                  face: one,
                  run: () => chat.writeTo(one),
                })),
            },
            {
              name: t.publicRooms,
              isCut: rooms.length > MOST,
              choices: rooms
                .filter((room) => !known.has(room.id))
                .slice(0, MOST)
                .map((room) => ({
                  key: room.id,
                  label: t.joinNamed(room.name ?? ""),
                  text: room.name ?? t.unnamedRoom,
                  more: [t.members(room.member_count ?? 0), room.topic].filter(Boolean).join(" · "),
                  icon: "hash",
                  avatar: room.avatar,
                  run: () => chat.join(room.id),
                })),
            },
          ];
    const messages: Group = {
      name: t.messages,
      choices: [
        {
          key: "search",
          label: t.searchFor(wanted),
          text: t.searchFor(wanted),
          more: "",
          icon: "search",
          run: () => searchPanel.open(wanted),
        },
      ],
    };
    const lookUp: Group = {
      name: words.sendsWords,
      choices: [
        {
          key: "look up",
          label: words.lookUp(wanted),
          text: words.lookUp(wanted),
          more: "",
          icon: "browse",
          keepsOpen: true,
          run: () => search(wanted),
        },
      ],
    };
    const further =
      isPrivate && wanted ? [messages, ...(answered.length ? answered : [lookUp])] : answered.length ? [...answered, messages] : [];
    return [...here, ...further].filter((group) => group.choices.length > 0);
  });
  const choices = $derived(groups.flatMap((group) => group.choices));
  const highlighted = new Highlighted(
    () => choices,
    ({ key }) => key,
  );

  $effect(() => {
    const wanted = text.trim();
    isEntered = false;
    highlighted.goTo(null);
    if (!wanted || isPrivate) return;
    const pause = setTimeout(() => void search(wanted), PAUSE_MS);
    return () => clearTimeout(pause);
  });

  $effect(() => {
    if (needsListing) void everyRoom.list(steadyNow()).then((loaded) => (listing = loaded));
  });

  async function search(wanted: string) {
    const isPartial = await loadNamed(wanted);
    if (wanted !== text.trim()) return;
    lacksOwn = isPartial;
    if (chat.isRestricted) return void (searched = wanted);
    const { rest } = chat.rookery;
    const name = wanted.replace(/^@/, "").toLowerCase();
    const [users, found] = await Promise.allSettled([rest.findUsers(name, MOST), rest.publicRooms(wanted, null, MOST * 2)]);
    if (wanted !== text.trim()) return;
    people = users.status === "fulfilled" ? users.value.items.filter((one) => one.id !== chat.me?.id && isActive(one)) : [];
    rooms = found.status === "fulfilled" ? found.value.items : [];
    searched = wanted;
    chat.rookery.people.learn(people);
    // Nobody joins a room, or writes to somebody, that they have not seen in the list.
    if (isEntered && choices.length === 1) void run(choices[0]!);
  }

  async function run(choice: Choice) {
    if (!choice.keepsOpen) onclose();
    try {
      await choice.run();
    } catch (error) {
      chat.tellError(error);
    }
  }

  function onkeydown(event: KeyboardEvent) {
    if (highlighted.onkeydown(event, run)) return;
    if (event.key === "Enter") isEntered = true;
    // Otherwise the first one would only empty the field.
    else if (event.key === "Escape") onclose();
    else return;
    event.preventDefault();
  }
</script>

<!-- The keyboard closes it with Escape; the click on the backdrop is for the mouse alone. -->
<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
<dialog aria-label={t.findAnything} {@attach (dialog) => modal(dialog, onclose)} {onclose} onclick={closeOnBackdrop}>
  <div class="search">
    <Icon name="search" />
    <!-- svelte-ignore a11y_autofocus -->
    <input
      type="search"
      aria-label={t.findAnything}
      placeholder={t.findAnything}
      bind:value={text}
      {onkeydown}
      autofocus
      autocomplete="off"
      spellcheck="false"
      aria-controls="{id}-list"
      aria-activedescendant={highlighted.item && `${id}-${choices.indexOf(highlighted.item)}`}
    />
    <kbd>Esc</kbd>
  </div>
  <!-- Who can only scroll with the keyboard reaches it with Tab. -->
  <div class="list" id="{id}-list" role="listbox" aria-label={t.findAnything} tabindex="0" {onkeydown}>
    {#each groups as group (group.name)}
      <div role="group" aria-label={group.name}>
        <p class="group">
          {group.name}{#if group.isCut}{` · ${t.typeForMore}`}{/if}
        </p>
        {#each group.choices as choice (choice.key)}
          {@const at = choices.indexOf(choice)}
          <!-- svelte-ignore a11y_click_events_have_key_events, a11y_interactive_supports_focus -->
          <div
            class="item"
            role="option"
            id="{id}-{at}"
            aria-label={[choice.label, listBadgeOf(choice.face), choice.more, choice.unread ? t.newCount(choice.unread) : ""]
              .filter(Boolean)
              .join(" ")}
            aria-selected={highlighted.is(choice)}
            {@attach highlighted.is(choice) && inSight}
            onpointermove={() => highlighted.goTo(choice)}
            onclick={() => run(choice)}
          >
            {#if choice.face}<Avatar
                size="small"
                name={choice.face.display_name}
                colour={choice.face.colour}
                avatar={choice.face.avatar}
              />{:else}<span class="sign">
                <Icon name={choice.icon ?? "hash"} size={16} /><AvatarImage avatar={choice.avatar} width={22} />
              </span>{/if}
            <span class="name cut" class:unread={!!choice.unread} dir="auto">{choice.text}</span>
            <AccountBadge profile={choice.face} withState />
            <span class="grow soft tiny cut" dir="auto">{choice.more}</span>
            {#if choice.unread}<span class="soft tiny">{t.newCount(choice.unread)}</span>{/if}
          </div>
        {/each}
      </div>
    {/each}
  </div>
  {#if !choices.length}<p class="soft none" role="status">{t.moment}</p>{/if}
</dialog>

<style>
  dialog {
    width: min(600px, calc(100vw - 24px));
    max-height: min(540px, calc(100dvh - 24px));
    margin-top: min(12vh, 110px);
    padding: 0;
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: 14px;
    background: var(--raised);
    color: var(--ink);
    box-shadow: var(--shadow);
    animation: open 110ms ease-out;
  }
  dialog[open] {
    display: flex;
    flex-direction: column;
  }
  dialog::backdrop {
    background: rgb(10 14 18 / 35%);
  }
  .search {
    display: flex;
    align-items: center;
    gap: var(--s3);
    padding: 0 var(--s4);
    border-bottom: 1px solid var(--line);
    color: var(--soft);
  }
  input {
    flex: 1;
    min-width: 0;
    height: 52px;
    padding: 0;
    border: 0;
    outline: none;
    background: none;
    color: var(--ink);
    font-size: var(--text-xl);
    appearance: none;
  }
  input::-webkit-search-cancel-button {
    display: none;
  }
  .list {
    flex: 1;
    padding: 0 var(--s2) var(--s2);
    overflow-y: auto;
  }
  .group {
    padding: var(--s3) var(--s3) var(--s1);
    color: var(--soft);
    font-size: var(--text-s);
  }
  .item {
    cursor: pointer;
  }
  .sign {
    position: relative;
    display: grid;
    place-items: center;
    width: 22px;
    height: 22px;
    border-radius: 6px;
    color: var(--soft);
  }
  .name {
    flex: 0 1 auto;
    max-width: 60%;
    font-size: var(--text-l);
  }
  .name:has(+ .grow:empty) {
    max-width: none;
  }
  .unread {
    font-weight: 650;
  }
  .none {
    padding: var(--s5);
    text-align: center;
  }
  .none:not(:empty) {
    margin-top: calc(-1 * var(--s2));
  }
  @keyframes open {
    from {
      opacity: 0;
      transform: translateY(-6px);
    }
  }
  @media (max-width: 45em) {
    dialog {
      margin-top: 12px;
    }
    kbd {
      display: none;
    }
  }
</style>
