<script lang="ts">
  import { textOf, type ListedRoom } from "@rookery/sdk";
  import { cardsOf, leadOf } from "../lib/messages/cards.js";
  import { answers } from "../lib/commands/answers.svelte.js";
  import { catalogue, type Command } from "../lib/commands/catalogue.svelte.js";
  import type { CommandLine } from "../lib/commands/line.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import Markup from "../parts/Markup.svelte";
  import { commandTexts as words } from "../texts/commands.js";
  import Cards from "./Cards.svelte";

  /**
   * What stands above a writing field because of commands. `hint`: the command that is being written; the field names its text by `id`.
   * `onsend` sends what is written as a message, and `ondone` gives the keyboard back.
   */
  let {
    id,
    room,
    place,
    line,
    hint,
    onsend,
    ondone,
  }: {
    id: string;
    room: ListedRoom;
    place: string;
    line: CommandLine;
    hint: Command | undefined;
    onsend: () => void;
    ondone: () => void;
  } = $props();
  const shown = $derived(answers.of(place));

  /** A new answer is read from its beginning. */
  function reveal(answer: HTMLElement) {
    answer.parentElement!.scrollTop = answer.offsetTop;
  }
</script>

<!-- Once it has answers it may scroll, so the keyboard must reach it. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div
  class="answers"
  aria-live="polite"
  role={shown.length ? "group" : undefined}
  aria-label={shown.length ? words.privateAnswers : undefined}
  tabindex={shown.length ? 0 : undefined}
>
  {#each shown as { key, command, body } (key)}
    <div class="answer" {@attach reveal}>
      <div class="line about soft tiny">
        <Icon name="unread" size={14} /><span class="grow cut">{words.onlyYou} · /{command}</span>
        <button
          class="icon-button small"
          type="button"
          aria-label={words.dismiss}
          title="{words.dismiss} (Esc)"
          onclick={() => {
            answers.dismiss(place, key);
            ondone();
          }}
        >
          <Icon name="close" size={16} />
        </button>
      </div>
      {#if body === "help"}
        <p class="soft tiny">{words.slashHelp}</p>
        <dl>
          {#each catalogue.of(room) as { name, usage, description } (name)}<dt>
              <strong>/{name}</strong> <span class="soft">{usage}</span>
            </dt>
            <dd dir="auto">{description}</dd>{/each}
        </dl>
      {:else}
        {@const cards = cardsOf(body)}
        {#if cards.length}<Cards lead={leadOf(body)} {cards} />{:else}<div dir="auto"><Markup text={textOf({ body })} /></div>{/if}
      {/if}
    </div>
  {/each}
</div>
{#if line.remark}
  {@const { text, offer } = line.remark}
  <div class="note line remark" class:danger={!offer} class:asking={offer} role="alert">
    <div class="line grow">
      <p>
        {text}{#if offer === "send"}<span class="tiny">{words.slashHelp}</span>{/if}
      </p>
      {#if offer === "send"}<button class="button small" type="button" onclick={onsend}>{words.sendAsMessage}</button>
      {:else if offer}<button class="button small danger" type="button" onclick={offer.run}>{offer.label}</button>{/if}
    </div>
    <button
      class="icon-button small"
      type="button"
      aria-label={t.close}
      title="{t.close} (Esc)"
      onclick={() => {
        line.remark = null;
        ondone();
      }}
    >
      <Icon name="close" size={16} />
    </button>
  </div>
{/if}
<div aria-live="polite">
  {#if line.running.length}<p class="hint soft tiny cut">{words.running(line.running.at(-1)!)}</p>
  {:else if hint}<p class="hint soft tiny cut" {id}>
      <strong>/{hint.name}</strong>
      {hint.usage}{#if hint.description}{" · "}<bdi>{hint.description}</bdi>{/if}
    </p>{/if}
</div>

<style>
  .answers {
    position: relative;
    max-height: 40dvh;
    overflow-y: auto;
    overscroll-behavior: contain;
    border-radius: var(--radius);
  }
  .answers:has(.answer) {
    margin-bottom: var(--s2);
    border: 1px dashed var(--line-strong);
    background: var(--side);
  }
  .answer {
    padding: 0 var(--s3) var(--s2);
  }
  .answer + .answer {
    border-top: 1px solid var(--line);
  }
  .about {
    gap: var(--s1);
    margin-inline-end: calc(-1 * var(--s2));
    padding-top: 2px;
  }
  dl {
    display: grid;
    grid-template-columns: fit-content(50%) minmax(0, 1fr);
    gap: 2px var(--s4);
    margin: var(--s1) 0 0;
    font-size: var(--text-m);
    overflow-wrap: anywhere;
  }
  dd {
    margin: 0;
  }
  strong {
    font-weight: 600;
  }
  .remark {
    margin-bottom: var(--s2);
    padding-block: var(--s1);
    padding-inline-end: var(--s1);
  }
  .remark .grow {
    flex-wrap: wrap;
    row-gap: var(--s1);
  }
  .remark p {
    flex: 1 1 14rem;
    max-height: 20dvh;
    overflow-y: auto;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .remark .tiny {
    display: block;
  }
  .asking {
    background: var(--warn-wash);
    color: var(--warn);
  }
  .hint {
    padding: 0 var(--s3) var(--s1);
  }
</style>
