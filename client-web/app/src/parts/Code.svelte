<script lang="ts">
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { growingText } from "../lib/markup/growing.js";
  import { highlight, type Piece } from "../lib/markup/highlight.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { messageTexts as words } from "../texts/messages.js";
  import Icon from "./Icon.svelte";

  /** `isGrowing`: its message is still being written, so folding would hide the new lines. */
  let { text, language, stop, isGrowing = false }: { text: string; language: string; stop: 0 | -1; isGrowing?: boolean } = $props();
  let coloured = $state.raw<{ code: string; name: string; pieces: Piece[] | null }>();
  /** Code that has grown keeps the colours of its beginning until the new ones are known. */
  const pieces = $derived(
    coloured?.pieces && coloured.name === language && text.startsWith(coloured.code)
      ? [...coloured.pieces, { kind: "", text: text.slice(coloured.code.length) }]
      : null,
  );
  let pre: HTMLElement;
  let width = $state(0);
  /** Only code that scrolls needs the focus, for the arrow keys. The Tab key stops there in any message, not only in the active one. */
  let scrolls = $state(false);
  /** Longer code is folded to 20 lines. Folding fewer would save no space. */
  const MOST_UNFOLDED = 24;
  const lines = $derived(text.split("\n").length);
  const wasGrowing = untrack(() => isGrowing);
  let isOpen = $state(wasGrowing);

  $effect(() => {
    void [width, text];
    scrolls = pre.scrollWidth > pre.clientWidth;
  });

  $effect(() => {
    const [code, name] = [text, language];
    if (untrack(() => coloured?.code === code && coloured.name === name)) return;
    // Without a connection the code has no colours.
    if (name)
      highlight(code, name).then(
        (pieces) => {
          if (code === text) coloured = { code, name, pieces };
        },
        () => {},
      );
  });
</script>

{#snippet chars(text: string)}{#if wasGrowing}<span {@attach growingText(text)}></span>{:else}{text}{/if}{/snippet}

<div class="code" dir="ltr">
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre class:folded={lines > MOST_UNFOLDED && !isOpen} bind:this={pre} bind:clientWidth={width} tabindex={scrolls ? 0 : undefined}><code
      >{#if pieces}{#each pieces as { kind, text }}{#if kind}<span class={kind}>{@render chars(text)}</span>{:else}{@render chars(
              text,
            )}{/if}{/each}{:else}{@render chars(text)}{/if}</code
    ></pre>
  <button
    class="icon-button small copy"
    type="button"
    tabindex={stop}
    aria-label={t.copyCode}
    title={t.copyCode}
    onclick={() => chat.copy(text)}
  >
    <Icon name="copy" size={15} />
  </button>
  {#if lines > MOST_UNFOLDED}<button class="fold" type="button" tabindex={stop} aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>
      {isOpen ? words.showFewerLines : words.showAllLines(lines)}
    </button>{/if}
</div>

<style>
  .code {
    position: relative;
    margin: var(--s1) 0;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--code);
  }
  pre {
    margin: 0;
    padding: var(--s2) 40px var(--s2) var(--s3);
    font-family: var(--mono);
    font-size: var(--text-m);
    line-height: 1.5;
    tab-size: 4;
    white-space: pre;
    overflow-x: auto;
  }
  code {
    font: inherit;
  }
  .folded {
    max-height: calc(20 * 1.5em + var(--s2));
    overflow-y: hidden;
  }
  .fold {
    display: block;
    width: 100%;
    min-height: var(--row);
    padding: 0 var(--s3);
    border: 0;
    border-top: 1px solid var(--line);
    background: none;
    color: var(--accent);
    font-size: var(--text-m);
    font-weight: 550;
    text-align: start;
    user-select: none;
    -webkit-user-select: none;
  }
  .fold:hover {
    text-decoration: underline;
  }
  .copy {
    position: absolute;
    top: 4px;
    right: 4px;
    background: var(--code);
    opacity: 0;
    user-select: none;
    -webkit-user-select: none;
  }
  .code:hover .copy,
  .copy:focus-visible {
    opacity: 1;
  }
  .keyword,
  .built_in,
  .meta,
  .selector-tag,
  .name {
    color: var(--code-word);
  }
  .string,
  .regexp,
  .addition,
  .symbol,
  .char {
    color: var(--code-text);
  }
  .number,
  .literal,
  .attr,
  .attribute,
  .variable,
  .type {
    color: var(--code-value);
  }
  .title,
  .section,
  .class,
  .function_ {
    color: var(--code-title);
  }
  .comment,
  .quote,
  .doctag {
    color: var(--soft);
    font-style: italic;
  }
  .deletion {
    color: var(--danger);
  }
  @media (pointer: coarse) {
    .copy {
      opacity: 1;
    }
  }
</style>
