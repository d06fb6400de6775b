<script lang="ts">
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isInbox } from "../lib/page/host.js";
  import { isColour } from "../lib/people/colour.js";
  import { language } from "../lib/settings/language.svelte.js";
  import { words } from "../texts/embed.js";
  import type { Owner } from "./contract.js";
  import Conversation from "./Conversation.svelte";
  import { emitUsers } from "./events.svelte.js";
  import { guarded } from "./guards.js";
  import Inbox from "./Inbox.svelte";
  import { options } from "./options.svelte.js";
  import { watchPage, type PageLook } from "./page.js";
  import { pageText } from "./pagetexts.js";
  import { paletteOf } from "./palette.js";
  import RoomMenu from "./RoomMenu.svelte";
  import { session } from "./session.svelte.js";
  import Waiting from "./Waiting.svelte";

  /** The content of either element, in the look and language of the page. */
  let { owner }: { owner: Owner } = $props();

  let look = $state.raw<PageLook>();
  const wantedLanguage = $derived(look?.language);
  const serverColour = $derived(isColour(chat.server.colour ?? "") ? chat.server.colour : undefined);
  const palette = $derived(look && paletteOf(look.text, look.background, look.accent ?? serverColour));
  const isHidden = $derived(look?.isHidden ?? true);
  /** With its own texts, the page decides the language of dates and numbers, too. */
  const pageLocale = $derived((options.texts && wantedLanguage) || undefined);
  $effect(() => void (wantedLanguage !== undefined && language.choose(wantedLanguage.split("-")[0]!, pageLocale)));
  $effect.pre(() => {
    const { texts } = options;
    language.replace = texts && ((name, builtIn) => pageText(texts, name, builtIn, language.locale));
  });

  /** Through the object model: the page's policy may allow no style attributes. */
  function paint({ style }: HTMLElement) {
    for (const [name, colour] of Object.entries(palette?.colours ?? {})) style.setProperty(`--${name}`, colour);
    if (look) style.setProperty("--page-font-size", look.fontSize);
  }

  const label = $derived(
    (!isInbox && chat.started && chat.rooms.find(({ external_id }) => external_id === options.room)?.name) || words.chat,
  );
  emitUsers(untrack(() => owner));
</script>

<span class="probe" {@attach (probe) => watchPage(probe, (seen) => (look = seen))}><span></span></span>
<div
  class="chat"
  role="group"
  aria-label={label}
  lang={pageLocale ?? language.code}
  data-theme={palette?.theme}
  {@attach paint}
  {@attach guarded}
>
  {#if !chat.started}<Waiting problem={session.problem} {owner} />
  {:else if isInbox}<Inbox {owner} {isHidden} />
  {:else}
    <Conversation name={options.room} {owner} {isHidden}>
      {#snippet header(room)}
        {#if room}
          <div class="header line" part="header">
            <div class="grow">
              <p class="title cut"><bdi>{room.name || words.chat}</bdi></p>
              {#if room.topic}<p class="topic soft cut"><bdi>{room.topic}</bdi></p>{/if}
            </div>
            <RoomMenu {room} />
          </div>
        {/if}
      {/snippet}
    </Conversation>
  {/if}
</div>

<style>
  /* It has the page's styles, and its transitions tell when they change, also with reduced motion. */
  .probe {
    position: absolute;
    width: 1px;
    height: 1px;
    opacity: 0;
    background-color: var(--rookery-background, transparent);
    border: 0 solid var(--rookery-accent, transparent);
    transition-duration: 1ms !important;
    transition-property: color, background-color, border-top-color, font-size, visibility;
  }
</style>
