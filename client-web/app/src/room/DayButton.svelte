<script lang="ts">
  import { dayName, t } from "../lib/settings/language.svelte.js";

  /** The name of a day, which opens the menu of dates. `stop`: its `tabindex`. */
  let { at, stop, onopen }: { at: number; stop: 0 | -1; onopen: (anchor: HTMLElement, at: number) => void } = $props();
</script>

<button type="button" tabindex={stop} title={t.jumpToDate} aria-haspopup="dialog" onclick={(event) => onopen(event.currentTarget, at)}>
  {dayName(at)}
</button>

<style>
  button {
    display: flex;
    align-items: center;
    gap: var(--s2);
    min-height: 1.625rem;
    padding: 0 var(--s3);
    border: 1px solid var(--line);
    border-radius: 1rem;
    background: var(--raised);
    color: var(--ink);
    font-size: var(--text-s);
    font-weight: 600;
    white-space: nowrap;
  }
  button:hover {
    border-color: var(--line-strong);
  }
  button::after {
    content: "";
    width: 0.45em;
    height: 0.45em;
    border: solid var(--soft);
    border-width: 0 1.5px 1.5px 0;
    transform: translateY(-25%) rotate(45deg);
  }
</style>
