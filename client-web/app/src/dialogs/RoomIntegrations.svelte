<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { unfurlerOf } from "../lib/messages/unfurlers.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";

  /** For those who administer a room, and both people of a direct room. */
  let { room }: { room: ListedRoom } = $props();
  const id = $props.id();
  const attempt = new Attempt();
  const ask = <T,>(method: string, body?: unknown) => chat.rookery.auth.request<T>(method, `/v1/rooms/${room.id}/previews/settings`, body);
  let previews = $state<{ enabled: boolean; on_server: boolean } | null>(null);
  let isOpen = $state(false);

  onMount(
    () =>
      void ask<typeof previews>("GET").then(
        (found) => (previews = found),
        () => {},
      ),
  );

  const encrypt = () =>
    attempt.run(async () => {
      await chat.rookery.encryption();
      chat.encryption?.offer(room.id);
    });

  async function change(enabled: boolean) {
    previews!.enabled = enabled;
    await attempt.run(() => ask("PUT", { enabled }));
    if (attempt.failure) previews!.enabled = !enabled;
    else unfurlerOf(room.id).refresh();
  }
</script>

{#if room.encrypted}{@render chat.encryption?.integrationsNote()}
{:else}
  {#if room.visibility !== "public" && room.durability === "durable"}<div class="part">
      <button class="button" type="button" onclick={encrypt}>{t.encrypt}</button>
    </div>{/if}
  <section class="form part" aria-labelledby={id}>
    <h3 {id}>{t.integrations}</h3>
    <div class="field">
      <label class="line">
        <input type="checkbox" disabled={!previews} bind:checked={() => previews?.enabled ?? false, change} />{t.showPreviews}
      </label>
      {#if previews?.on_server === false}<small>{t.noPagePreviews}</small>{/if}
    </div>
    <Failure error={attempt.failure} />
    {#if !isConversation(room) && !chat.isRestricted}<div>
        <button class="button" type="button" onclick={() => (isOpen = true)}>{t.webhooksAndCommands}</button>
      </div>{/if}
    {#if isOpen}
      {#await import("../integrations/IntegrationsDialog.svelte") then { default: IntegrationsDialog }}<IntegrationsDialog
          {room}
          onclose={() => (isOpen = false)}
        />
      {:catch}<p class="note danger" role="alert">{t.reasons["unreachable"]}</p>{/await}
    {/if}
  </section>
{/if}
