<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { integrationTexts as words } from "../texts/integrations.js";

  /** Values that the server has just made, and never tells again. The first one gets the keyboard. */
  let { values }: { values: { label: string; value: string; help: string }[] } = $props();
  const id = $props.id();
  let box: HTMLElement;
  let copied = $state("");
  let told = $state("");
  const first = $derived(values[0]?.value);

  $effect(() => {
    void first;
    told = "";
    box.querySelector("input")!.focus({ preventScroll: true });
    box.scrollIntoView({ block: "nearest" });
  });

  async function copy(value: string, at: number) {
    try {
      await navigator.clipboard.writeText(value);
      [copied, told] = [value, t.copied];
    } catch {
      // Pages without encryption have no clipboard.
      box.querySelectorAll("input")[at]!.focus();
      told = words.copyYourself;
    }
  }
</script>

<div class="secret" bind:this={box}>
  <p class="line once" id="{id}-once"><Icon name="warn" size={16} />{words.shownOnce}</p>
  {#each values as { label, value, help }, at}
    <div class="field">
      <label for="{id}-{at}">{label}</label>
      <div class="line">
        <input
          class="input grow"
          id="{id}-{at}"
          readonly
          {value}
          dir="ltr"
          autocomplete="off"
          spellcheck="false"
          aria-describedby="{id}-once {id}-{at}-help"
          onfocus={(event) => event.currentTarget.select()}
        />
        <button class="button" type="button" aria-label={words.copyNamed(label)} onclick={() => copy(value, at)}>
          <Icon name={copied === value ? "check" : "copy"} size={16} />{t.copy}
        </button>
      </div>
      <small id="{id}-{at}-help">{help}</small>
    </div>
  {/each}
  <p class="tiny" class:unseen={told !== words.copyYourself} role="status">{told}</p>
</div>

<style>
  .secret {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding: var(--s3);
    border-radius: var(--radius);
    background: var(--warn-wash);
    scroll-margin: var(--s5);
  }
  .once {
    color: var(--warn);
    font-size: var(--text-m);
    font-weight: 600;
  }
  .field {
    grid-template-columns: minmax(0, 1fr);
  }
  input {
    font-family: var(--mono);
  }
  @media (pointer: fine) {
    input {
      font-size: var(--text-m);
    }
  }
</style>
