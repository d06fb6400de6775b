<script lang="ts">
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isColour } from "../lib/people/colour.js";
  import { language, t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/embed.js";
  import { awaitRoom } from "./awaitroom.js";
  import type { Owner, Problem } from "./contract.js";
  import { guarded } from "./guards.js";
  import { watchPage, type PageLook } from "./page.js";
  import { paletteOf } from "./palette.js";
  import { problemOf } from "./problems.js";
  import Room from "./Room.svelte";
  import { session } from "./session.svelte.js";

  /** The room with the backend's id `name` in the look of the page, or why it can't be shown. The properties must not change. */
  let { name, owner }: { name: string; owner: Owner } = $props();

  let look = $state.raw<PageLook>();
  const wantedLanguage = $derived(look?.language);
  const serverColour = $derived(isColour(chat.server.colour ?? "") ? chat.server.colour : undefined);
  const palette = $derived(look && paletteOf(look.text, look.background, look.accent ?? serverColour));
  $effect(() => void (wantedLanguage !== undefined && language.choose(wantedLanguage)));

  /** Through the object model: the page's policy may allow no style attributes. */
  function paint({ style }: HTMLElement) {
    for (const [name, colour] of Object.entries(palette?.colours ?? {})) style.setProperty(`--${name}`, colour);
    if (look) style.setProperty("--page-font-size", look.fontSize);
  }

  const room = $derived(chat.started ? chat.rooms.find(({ external_id, role }) => external_id === name && role) : undefined);
  const isMissing = $derived(chat.started && !room);
  let roomProblem = $state.raw<Problem | null>(null);
  const problem = $derived(chat.started ? roomProblem : session.problem);

  // Also after the user was removed from the room.
  $effect(() => {
    roomProblem = null;
    if (!isMissing) return;
    return untrack(() => awaitRoom(chat.rookery, name, (error, isAbsent) => {
      const problem: Problem = isAbsent ? { code: "no_room", message: `the backend has no room "${name}" with this user as a member` } : problemOf(error);
      if (problem.code !== roomProblem?.code) owner.emit("rookery-error", (roomProblem = problem));
    }));
  });
</script>

<span class="probe" {@attach (probe) => watchPage(probe, (seen) => (look = seen))}><span></span></span>
<div class="chat" role="group" aria-label={room?.name || words.chat} lang={language.code} data-theme={palette?.theme} {@attach paint} {@attach guarded}>
  {#if room}{#key room.id}<Room {room} {name} {owner} isHidden={look?.isHidden ?? true} />{/key}
  {:else if problem}
    <div class="instead">
      <span class="sign"><Icon name="message" size={24} /></span>
      <div role="alert">
        <p>{words.problems[problem.code]}</p>
        {#if problem.code !== "signed_out" && problem.code !== "disabled"}<p class="soft tiny" lang="en" dir="ltr">{problem.message}</p>{/if}
      </div>
      <button class="button" type="button" onclick={() => owner.restart()}>{t.tryAgain}</button>
    </div>
  {:else}<p class="instead soft loading" role="status">{t.moment}</p>{/if}
</div>

<style>
  /* It has the page's styles, and its transitions tell when they change, also with reduced motion. */
  .probe {
    position: absolute; width: 1px; height: 1px; opacity: 0; background-color: var(--rookery-background, transparent); border: 0 solid var(--rookery-accent, transparent);
    transition-duration: 1ms !important; transition-property: color, background-color, border-top-color, font-size, visibility;
  }
  .instead { display: grid; flex: 1; place-content: center; justify-items: center; gap: var(--s4); padding: var(--s5); overflow-y: auto; text-align: center; overflow-wrap: anywhere; }
  .instead .tiny { max-width: 26rem; margin: var(--s2) auto 0; }
  .sign { padding: var(--s3); border-radius: 50%; background: var(--side); color: var(--soft); }
  /* Mostly the room is there sooner. */
  .loading { animation: appear 200ms 600ms backwards; }
  @keyframes appear { from { opacity: 0; } }
</style>
