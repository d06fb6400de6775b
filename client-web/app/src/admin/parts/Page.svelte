<script lang="ts">
  import type { Snippet } from "svelte";
  import { adminHref, type AdminSection } from "../../lib/navigation/route.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { words } from "../texts/common.js";

  /** A section, or with `parent` one item of a section. `sign` stands before the title, `actions` after it. */
  let {
    title,
    help = "",
    parent,
    sign,
    actions,
    children,
  }: {
    title: string;
    help?: string;
    parent?: AdminSection;
    sign?: Snippet;
    actions?: Snippet;
    children: Snippet;
  } = $props();

  /** Screen readers announce the new page, and the keyboard continues there. */
  function announce(heading: HTMLElement) {
    if (!document.activeElement?.closest("main")) heading.focus({ preventScroll: true });
  }
</script>

<!-- It scrolls, and may have nothing else that the keyboard reaches. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<main tabindex="0">
  <div class="page">
    <header>
      {#if parent}<p class="up"><a class="line" href={adminHref(parent)}><Icon name="left" size={16} />{words.sections[parent]}</a></p>{/if}
      {@render sign?.()}
      <div class="heading">
        <h1 tabindex="-1" {@attach announce}><bdi>{title}</bdi></h1>
        {#if help}<p class="help">{help}</p>{/if}
      </div>
      {@render actions?.()}
    </header>
    {@render children()}
  </div>
</main>

<style>
  main {
    overflow-y: auto;
    overflow-wrap: anywhere;
    scrollbar-gutter: stable;
    scroll-padding-block: 5rem;
  }
  main:focus-visible {
    outline-offset: -2px;
  }
  .page {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s5);
    max-width: 64rem;
    margin: 0 auto;
    padding: var(--s6);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s3) var(--s4);
  }
  .heading {
    display: grid;
    flex: 1 1 14rem;
    gap: var(--s1);
  }
  h1:focus {
    outline: none;
  }
  .up {
    width: 100%;
  }
  .up a {
    gap: var(--s1);
    width: fit-content;
    min-height: 24px;
    font-size: var(--text-m);
    font-weight: 550;
    text-decoration: none;
  }
  @media (max-width: 45em) {
    .page {
      padding: var(--s4) var(--s4) var(--s6);
    }
  }
</style>
