<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { tick, untrack } from "svelte";
  import { wordToComplete } from "../lib/composer/completion.js";
  import { insertSuggestion, Suggester, type Suggestion } from "../lib/composer/suggestions.svelte.js";
  import { breakLine, isInCodeBlock } from "../lib/formatting/blocks.js";
  import { formatOf, toggle, type Format } from "../lib/formatting/formats.js";
  import { linkAt, withLink, type Link } from "../lib/formatting/link.js";
  import { withCursor } from "../lib/formatting/selection.js";
  import { withStylesClosed } from "../lib/formatting/styles.js";
  import { rewrite, selectedIn } from "../lib/formatting/textarea.js";
  import { isBlank } from "../lib/markup/markup.js";
  import { RoomPeople } from "../lib/people/people.js";
  import FormatBar from "../room/FormatBar.svelte";
  import LinkDialog from "../room/LinkDialog.svelte";
  import Suggestions from "../room/Suggestions.svelte";
  import GroupWarning from "../team/GroupWarning.svelte";
  import { words } from "../texts/later.js";

  /** The text of a message in a dialog, with the formats and suggestions of the composer. Without a room, it is read-only. */
  let {
    value = $bindable(),
    room,
    label = words.text,
    rows = 5,
    isOptional = false,
  }: {
    value: string;
    room: ListedRoom | undefined;
    label?: string;
    rows?: number;
    isOptional?: boolean;
  } = $props();
  const id = $props.id();
  let area: HTMLTextAreaElement;
  let selected = $state.raw(
    withCursor(
      untrack(() => value),
      0,
    ),
  );
  let link = $state.raw<Link | null>(null);
  const people = new RoomPeople(() => room!);
  const suggester = new Suggester(() => room!, people, complete);
  const wordAtCursor = (): string => wordToComplete(area.value.slice(0, area.selectionStart));

  /** The text to save. */
  export const finished = (): string => withStylesClosed(selected).trimEnd();

  function complete(suggestion: Suggestion) {
    insertSuggestion(area, wordAtCursor(), suggestion, people);
    suggester.close();
  }

  function oncursor() {
    selected = selectedIn(area);
    if (suggester.word && wordAtCursor() !== suggester.word) suggester.close();
  }

  function oninput() {
    selected = selectedIn(area);
    void suggester.suggest(wordAtCursor(), undefined);
  }

  function applyFormat(format: Format) {
    if (format !== "codeBlock" && isInCodeBlock(selected)) return;
    if (format === "link") link = linkAt(selectedIn(area));
    else rewrite(area, toggle(selectedIn(area), format));
    oncursor();
  }

  async function closeLink(changed?: Link) {
    link = null;
    await tick();
    if (changed) rewrite(area, withLink(selectedIn(area), changed));
  }

  function onkeydown(event: KeyboardEvent) {
    if (!room) return;
    oncursor();
    const format = formatOf(event, selected);
    const continued = event.key === "Enter" && breakLine(selected);
    if (suggester.onkeydown(event)) {
      /* The list has taken it. */
    } else if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) area.form?.requestSubmit();
    else if (continued) rewrite(area, continued);
    else if (format) applyFormat(format);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }
</script>

<!-- Submitting the link's form must not submit the form around this field. -->
<div class="field" onsubmit={(event) => event.stopPropagation()}>
  <label for={id}>{label}</label>
  <FormatBar field={selected} disabled={!room} onformat={applyFormat} />
  <textarea
    class="input"
    {id}
    {rows}
    dir="auto"
    readonly={!room}
    bind:this={area}
    bind:value
    {@attach (area) => area.setCustomValidity(!isOptional && isBlank(finished()) ? words.textMissing : "")}
    {oninput}
    {onkeydown}
    onkeyup={oncursor}
    onclick={oncursor}
    onselect={oncursor}
    onblur={() => suggester.close()}
    aria-autocomplete="list"
    aria-haspopup="listbox"
    aria-controls={suggester.list.length ? `${id}-list` : undefined}
    aria-activedescendant={suggester.list[suggester.chosen] ? `${id}-list-${suggester.chosen}` : undefined}></textarea>
  {#if room}<GroupWarning {people} text={value} showsAbsent />{/if}
  {#if suggester.list.length}<Suggestions
      id="{id}-list"
      suggestions={suggester.list}
      bind:chosen={suggester.chosen}
      onchoose={complete}
    />{/if}
  {#if link}<LinkDialog {link} onclose={closeLink} />{/if}
</div>

<style>
  .field {
    position: relative;
  }
  /* The dialog has no space above the field. */
  .field > :global([role="listbox"]) {
    inset: 100% 0 auto;
  }
  textarea {
    padding-block: var(--s2);
    resize: vertical;
  }
</style>
