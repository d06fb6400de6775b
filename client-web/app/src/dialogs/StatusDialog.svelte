<script lang="ts">
  import { untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { midnight } from "../lib/time/calendar.js";
  import { chat } from "../lib/chat.svelte.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";

  /** What the user wants others to know, and until when. */
  let { onclose }: { onclose: () => void } = $props();
  const HOUR_MS = 3_600_000;
  const id = $props.id();
  const present = $derived(chat.statusText(chat.me?.id ?? ""));
  let text = $state(untrack(() => present?.text ?? ""));
  let end = $state<"kept" | "none" | "hour" | "today" | "time">(untrack(() => (present?.until ? "kept" : "none")));
  let time = $state("");
  const attempt = new Attempt(() => onclose());

  function until(): number | undefined {
    switch (end) {
      case "kept":
        return present?.until;
      case "hour":
        return Date.now() + HOUR_MS;
      case "today":
        return midnight(Date.now(), 1);
      case "time":
        return new Date(time).getTime();
      case "none":
        return undefined;
    }
  }

  async function set(said: string) {
    await chat.rookery.setStatusText(said, said ? until() : undefined);
  }
</script>

<Dialog title={t.statusLabel} {onclose}>
  <form class="form" onsubmit={attempt.submit(() => set(text.trim()))}>
    <div class="pair">
      <!-- svelte-ignore a11y_autofocus -->
      <div class="field grow">
        <label for="{id}-text">{t.doing}</label><input
          class="input"
          id="{id}-text"
          bind:value={text}
          maxlength="100"
          placeholder={t.doingExample}
          autocomplete="off"
          dir="auto"
          autofocus
        />
      </div>
      <div class="field">
        <label for="{id}-end">{t.howLong}</label>
        <select class="input" id="{id}-end" bind:value={end}>
          {#if present?.until}<option value="kept">{t.untilWhen(moment(present.until))}</option>{/if}
          {#each Object.entries(t.statusEnds) as [name, label] (name)}<option value={name}>{label}</option>{/each}
        </select>
      </div>
      {#if end === "time"}<div class="field">
          <label for="{id}-time">{t.statusEnd}</label><input
            class="input"
            id="{id}-time"
            type="datetime-local"
            required
            bind:value={time}
          />
        </div>{/if}
    </div>
    <Failure error={attempt.failure} />
    <div class="line end">
      {#if present}<button class="button" type="button" onclick={() => attempt.run(() => set(""))}>{t.removeStatus}</button>{/if}
      <button class="button primary" disabled={!text.trim()}>{t.setStatus}</button>
    </div>
  </form>
</Dialog>

<style>
  .pair {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s3);
    align-items: flex-end;
  }
  .pair .grow {
    min-width: 180px;
  }
</style>
