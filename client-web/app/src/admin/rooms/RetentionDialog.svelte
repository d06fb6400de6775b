<script lang="ts">
  import { untrack } from "svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { retentionName, roomNameOf } from "../format.js";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import type { AdminRoom, Retention, Settings } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/rooms.js";

  /** `onsaved` returns the notice. */
  let { room, settings, onsaved, onclose }: { room: AdminRoom; settings: Settings; onsaved: () => Promise<string>; onclose: () => void } =
    $props();
  const before = untrack(() => room.retention);
  const id = $props.id();
  let mode = $state<"default" | "all" | "limited">(!before ? "default" : before.max_age_days || before.max_entries ? "limited" : "all");
  let days = $state<number | null>(before?.max_age_days ?? null);
  let entries = $state<number | null>(before?.max_entries ?? null);

  const limits = $derived<Retention>({ ...(days && { max_age_days: days }), ...(entries && { max_entries: entries }) });
  const retention = $derived({ default: undefined, all: {}, limited: limits }[mode]);
  const deletes = $derived(mode === "limited" || Object.values(retention ?? settings.retention).some(Boolean));
</script>

<ActionDialog
  title={words.retentionOf(roomNameOf(room))}
  effects={deletes ? [words.retentionEffect, common.retentionStep(settings.retention_step)] : []}
  act={t.save}
  isDangerous={deletes}
  needsPassword
  run={(password) => api.setRetention(room.id, retention, password).then(onsaved)}
  {onclose}
>
  <fieldset class="choices" aria-label={common.retention}>
    <label class="choice">
      <input type="radio" name={id} value="default" bind:group={mode} /><span>
        {words.serverDefault}<small>{retentionName(settings.retention)}</small>
      </span>
    </label>
    <label class="choice"><input type="radio" name={id} value="all" bind:group={mode} />{words.keepAll}</label>
    <label class="choice"><input type="radio" name={id} value="limited" bind:group={mode} />{words.deleteOld}</label>
  </fieldset>
  {#if mode === "limited"}
    <div class="limits">
      <div class="field">
        <label for="{id}-days">{words.days}</label><input
          class="input"
          id="{id}-days"
          type="number"
          min="1"
          required={!entries}
          placeholder={words.noLimit}
          bind:value={days}
        />
      </div>
      <div class="field">
        <label for="{id}-entries">{words.entries}</label><input
          class="input"
          id="{id}-entries"
          type="number"
          min="1"
          placeholder={words.noLimit}
          bind:value={entries}
        />
      </div>
    </div>
  {/if}
</ActionDialog>

<style>
  .limits {
    display: grid;
    grid-template-columns: 1fr 1fr;
    align-items: end;
    gap: var(--s3);
  }
</style>
