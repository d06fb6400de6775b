<script lang="ts">
  import bold from "lucide/dist/esm/icons/letter-b.mjs";
  import code from "lucide/dist/esm/icons/code-xml.mjs";
  import eye from "lucide/dist/esm/icons/eye.mjs";
  import italic from "lucide/dist/esm/icons/italic.mjs";
  import link from "lucide/dist/esm/icons/link.mjs";
  import numbers from "lucide/dist/esm/icons/list-ordered.mjs";
  import bullets from "lucide/dist/esm/icons/list.mjs";
  import codeBlock from "lucide/dist/esm/icons/square-code.mjs";
  import struck from "lucide/dist/esm/icons/strikethrough.mjs";
  import quote from "lucide/dist/esm/icons/text-quote.mjs";
  import { preview } from "../lib/composer/preview.svelte.js";
  import { FORMATS, formatsAt, KEYS, type Format } from "../lib/formatting/formats.js";
  import type { Selected } from "../lib/formatting/selection.js";
  import { isMac } from "../lib/page/platform.js";
  import { controlName, formattingTexts as words, keyNames } from "../texts/formatting.js";

  /** The formatting toolbar of a message field. It is one stop of the Tab key. `hasPreview`: the field can show its text formatted. */
  let {
    field,
    disabled,
    hasPreview = false,
    onformat,
  }: { field: Selected; disabled: boolean; hasPreview?: boolean; onformat: (format: Format) => void } = $props();

  /** Apart from those of `Icon`, which the first page loads. */
  const ICONS = { bold, italic, struck, link, numbers, bullets, quote, code, codeBlock };
  const active = $derived(formatsAt(field));
  const isInCode = $derived(active.includes("codeBlock"));
  let stop = $state(0);
  let bar: HTMLElement;

  function onkeydown(event: KeyboardEvent) {
    const right = getComputedStyle(bar).direction === "rtl" ? -1 : 1;
    const next = { ArrowRight: stop + right, ArrowLeft: stop - right, Home: 0, End: -1 }[event.key];
    if (next === undefined || event.altKey) return;
    event.preventDefault();
    const buttons = [...bar.querySelectorAll("button")];
    buttons.at(next % buttons.length)!.focus();
  }
</script>

{#snippet icon(shapes: typeof bold)}<svg viewBox="0 0 24 24" aria-hidden="true">
    {#each shapes as [tag, attributes]}<svelte:element this={tag} {...attributes} />{/each}
  </svg>{/snippet}

<!-- A press leaves the focus in the field, so that a phone's keyboard stays open. -->
<div role="toolbar" tabindex="-1" aria-label={words.formatting} bind:this={bar} {onkeydown} onmousedown={(event) => event.preventDefault()}>
  {#each FORMATS as format, at (format)}
    {#if format === "link" || format === "numbers" || format === "code"}<span class="divider"></span>{/if}
    <button
      class="icon-button small"
      type="button"
      {disabled}
      tabindex={at === stop ? 0 : -1}
      title="{words.formats[format]} ({keyNames(format).join(' ')})"
      aria-label={words.formats[format]}
      aria-keyshortcuts="{isMac ? 'Meta' : 'Control'}+{KEYS[format]}"
      aria-disabled={isInCode && format !== "codeBlock"}
      aria-pressed={format === "link" ? undefined : active.includes(format)}
      aria-haspopup={format === "link" ? "dialog" : undefined}
      onfocus={() => (stop = at)}
      onclick={() => onformat(format)}
    >
      {@render icon(ICONS[format])}
    </button>
  {/each}
  {#if hasPreview}
    <span class="divider"></span>
    <button
      class="icon-button small"
      type="button"
      {disabled}
      tabindex={stop === FORMATS.length ? 0 : -1}
      title={words.preview}
      aria-label={words.preview}
      aria-pressed={preview.isOn}
      onfocus={() => (stop = FORMATS.length)}
      onclick={() => preview.toggle()}
    >
      {@render icon(eye)}
    </button>
  {/if}
  {#if isInCode}<span class="hint soft tiny cut">{words.sends(`${controlName()} Enter`)}</span>{/if}
</div>

<style>
  div {
    display: flex;
    align-items: center;
    gap: 2px;
    padding: var(--s1) var(--s2) 0;
    outline: none;
  }
  button.small {
    flex: 0 1 auto;
    min-width: 0;
  }
  button[aria-pressed="true"] {
    background: var(--accent-wash);
  }
  button[aria-disabled="true"] {
    background: none;
    opacity: 0.45;
    cursor: default;
  }
  svg {
    width: 1rem;
    max-width: 100%;
    height: 1rem;
    fill: none;
    stroke: currentColor;
    stroke-width: 2;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .divider {
    height: 1rem;
    margin-inline: 3px;
    border-inline-start: 1px solid var(--line);
  }
  .hint {
    flex: 1;
    text-align: end;
  }
  @media (forced-colors: active) {
    button[aria-pressed="true"] {
      border: 1px solid Highlight;
    }
  }
  @media (pointer: coarse) {
    div {
      gap: 0;
      padding: 3px 3px 0;
    }
    div button.small {
      width: var(--tap);
      height: var(--tap);
    }
    .divider,
    .hint {
      display: none;
    }
  }
  /* A phone on its side has no room to spare above its keyboard. */
  @media (pointer: coarse) and (max-height: 18em) {
    div {
      display: none;
    }
  }
</style>
