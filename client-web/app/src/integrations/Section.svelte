<script lang="ts" generics="T">
  import { onMount, tick, type Snippet } from "svelte";
  import ConfirmDialog from "../dialogs/ConfirmDialog.svelte";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import { whyRefused, type Listing, type Question } from "./listing.svelte.js";

  /**
   * A list with a heading, and a form that adds to it. `add`: the words on the button that opens the form. `fields` are those of the
   * form, and `oncreate` sends them. `why` finds the words for an error. `refusal`: why the user may not add anything.
   */
  let {
    title,
    help,
    add,
    level = 3,
    listing,
    item,
    fields,
    isComplete = true,
    oncreate,
    why = whyRefused,
    refusal = "",
  }: {
    title: string;
    help: string;
    add: string;
    level?: 3 | 4;
    listing: Listing<T>;
    item: Snippet<[T]>;
    fields: Snippet;
    isComplete?: boolean;
    oncreate: () => Promise<void>;
    why?: (error: unknown) => string;
    refusal?: string;
  } = $props();
  const id = $props.id();
  let isAdding = $state(false);
  let heading = $state<HTMLElement>();
  let opener = $state<HTMLElement>();

  const load = () => listing.run(() => listing.load());
  onMount(() => void load());

  function reveal(form: HTMLFormElement) {
    form.scrollIntoView({ block: "nearest" });
    form.querySelector("input")?.focus();
  }

  function onsubmit(event: SubmitEvent) {
    event.preventDefault();
    if (listing.busy) return;
    void listing.change(async () => {
      await oncreate();
      isAdding = false;
    });
  }

  async function cancel() {
    [isAdding, listing.failure] = [false, null];
    await tick();
    opener?.focus();
  }

  function confirm({ work }: Question) {
    listing.question = null;
    void listing.change(work);
  }

  // A change may remove the element that had the keyboard.
  let wasBusy = false;
  $effect(() => {
    if (wasBusy && !listing.busy) void keepFocus();
    wasBusy = listing.busy;
  });

  async function keepFocus() {
    await tick();
    if (document.activeElement === document.body) heading?.focus();
  }
</script>

<section class="part" aria-labelledby={id}>
  <div>
    <svelte:element this={`h${level}`} class="heading" {id} tabindex="-1" bind:this={heading}>{title}</svelte:element>
    <p class="soft help">{help}</p>
  </div>
  {#if listing.items?.length}<ul>
      {#each listing.items as one (listing.keyOf(one))}<li>{@render item(one)}</li>{/each}
    </ul>{/if}
  {#if isAdding}
    <form class="form" aria-label={add} {onsubmit} {@attach reveal}>
      {@render fields()}
      <Failure error={listing.failure} {why} />
      <div class="line end">
        <button class="button" type="button" onclick={cancel}>{t.cancel}</button>
        <button class="button primary" disabled={!isComplete}>{t.create}</button>
      </div>
    </form>
  {:else}
    <Failure error={listing.failure} {why} />
    <div>
      {#if listing.failure && !listing.items}<button class="button" type="button" onclick={load}>{t.tryAgain}</button>
      {:else if refusal}<p class="note">{refusal}</p>
      {:else}<button class="button" type="button" bind:this={opener} onclick={() => ([isAdding, listing.failure] = [true, null])}>
          <Icon name="plus" size={16} />{add}
        </button>{/if}
    </div>
  {/if}
  <p class="unseen" role="status">{listing.told}</p>
</section>
{#if listing.question}
  {@const { question } = listing}
  <ConfirmDialog
    title={question.title}
    text={question.text}
    act={question.act}
    onclose={() => (listing.question = null)}
    onconfirm={() => confirm(question)}
  />
{/if}

<style>
  section,
  ul,
  li,
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s3);
  }
  .heading {
    margin: 0;
    font-size: var(--text-l);
    font-weight: 650;
    outline: none;
  }
  .help {
    font-size: var(--text-m);
  }
  ul,
  li {
    gap: var(--s2);
  }
  li,
  form {
    padding: var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    overflow-wrap: anywhere;
  }
  form {
    background: var(--side);
  }
  /* A list in a list has no room for a second frame on a phone. */
  @media (max-width: 45em) {
    :global(li) li,
    :global(li) form {
      padding: var(--s2);
    }
  }
  section :global(.actions) {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-start;
    gap: var(--s2);
  }
  section :global(.actions .field) {
    margin: 0;
  }
  section :global(.pair) {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 11rem), 1fr));
    align-items: start;
    gap: var(--s3);
  }
  section :global(fieldset) {
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  section :global(.check) {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    padding: 3px 0;
    font-size: var(--text-m);
    cursor: pointer;
  }
  section :global(summary) {
    cursor: pointer;
  }
  @media (pointer: coarse) {
    section :global(.button.small) {
      min-height: 36px;
    }
    section :global(.check) {
      padding: var(--s2) 0;
    }
  }
</style>
