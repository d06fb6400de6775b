<script lang="ts">
  import type { Mentions } from "@rookery/sdk";
  import type { Attachment } from "svelte/attachments";
  import { SvelteSet } from "svelte/reactivity";
  import { opening } from "../lib/navigation/anchors.js";
  import { hasFrame, type Card, type Label } from "../lib/messages/cards.js";
  import { moment, wholeMoment } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import Markup from "../parts/Markup.svelte";

  /** `lead` stands above the cards. `pictures`: the copies on this server; a picture without one is a link. */
  let {
    lead,
    cards,
    pictures,
    mentions = { users: [], room: false },
    stop = 0,
  }: {
    lead: string;
    cards: readonly Card[];
    pictures?: ReadonlyMap<string, string>;
    mentions?: Mentions;
    stop?: 0 | -1;
  } = $props();
  const broken = new SvelteSet<string>();

  /** Through the object model: the page's policy allows no style attributes. */
  const barred =
    (colour: string | null): Attachment<HTMLElement> =>
    (element) =>
      element.style.setProperty("--bar", colour);
</script>

{#snippet label({ text, href }: Label)}{#if href}<a {href} {...opening(href)} tabindex={stop}>{text}</a>{:else}{text}{/if}{/snippet}
{#snippet words(text: string)}{#if text}<div dir="auto"><Markup {text} {mentions} {stop} /></div>{/if}{/snippet}

<div class="cards">
  {@render words(lead)}
  {#each cards as card}
    {@render words(card.pretext)}
    {#if hasFrame(card)}
      <div class="card" {@attach barred(card.colour)}>
        {#if card.author}<p class="author" dir="auto">{@render label(card.author)}</p>{/if}
        {#if card.title}<p class="title" dir="auto">{@render label(card.title)}</p>{/if}
        {@render words(card.text)}
        {#if card.fields.length}
          <div class="fields">
            {#each card.fields as { title, value, isShort }}<div class:short={isShort}>
                {#if title}<p class="name" dir="auto">{title}</p>{/if}{@render words(value)}
              </div>{/each}
          </div>
        {/if}
        {#if card.picture}
          {@const copy = pictures?.get(card.picture.source)}
          {#if copy && !broken.has(copy)}<img src={copy} alt={card.picture.text} decoding="async" onerror={() => broken.add(copy)} />
          {:else}<p class="line"><Icon name="picture" size={16} /><span class="grow">{@render label(card.picture)}</span></p>{/if}
        {/if}
        {#if card.buttons.length}
          <p class="line buttons">
            {#each card.buttons as { text, href }}<a class="button small" {href} {...opening(href!)} tabindex={stop}>
                <span class="cut" dir="auto">{text}</span>
              </a>{/each}
          </p>
        {/if}
        {#if card.footer || card.at}
          <div class="footer soft tiny">
            {@render words(card.footer)}
            {#if card.at}<time datetime={new Date(card.at).toISOString()} title={wholeMoment(card.at)}>
                {card.footer ? "· " : ""}{moment(card.at)}
              </time>{/if}
          </div>
        {/if}
      </div>
    {/if}
  {/each}
</div>

<style>
  .cards,
  .card {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s1);
  }
  .cards {
    max-width: var(--measure);
    padding: 2px 0;
    overflow-wrap: anywhere;
  }
  .card {
    position: relative;
    padding: var(--s2) var(--s3) var(--s2) var(--s4);
    overflow: hidden;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--raised);
  }
  /* The colour says how it went, so it stays where the system chooses the others. */
  .card::before {
    content: "";
    position: absolute;
    inset: 0 auto 0 0;
    width: 4px;
    background: var(--bar, var(--line-strong));
    forced-color-adjust: none;
  }
  .card :global(.large) {
    font-size: inherit;
    line-height: inherit;
  }
  .author,
  .name {
    font-size: var(--text-m);
    font-weight: 600;
  }
  .author a {
    color: inherit;
  }
  .title {
    font-weight: 650;
  }
  .author a:not(:hover),
  .title a:not(:hover) {
    text-decoration: none;
  }
  .fields {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, max(7.5rem, 30%)), 1fr));
    gap: var(--s1) var(--s4);
  }
  .fields > :not(.short) {
    grid-column: 1 / -1;
  }
  /* The height does not depend on the picture, so nothing moves when it has loaded. */
  img {
    max-width: 100%;
    height: 200px;
    margin: var(--s1) 0;
    object-fit: scale-down;
    object-position: left;
  }
  .buttons {
    flex-wrap: wrap;
    padding: 2px 0;
  }
  .buttons a {
    max-width: 100%;
    border-color: var(--line-strong);
  }
  .footer {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--s1);
  }
  .footer > :global(*) {
    min-width: 0;
  }
  @media (pointer: coarse) {
    .buttons a {
      min-height: 36px;
    }
  }
</style>
