<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import Icon from "../parts/Icon.svelte";
  import { Attempt } from "../lib/attempt.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import EncryptDialog from "./EncryptDialog.svelte";
  import { nameOf } from "./remarks.js";

  /** Stands in for the messages of a room whose keys this device lacks, and says what to do. */
  let { room }: { room: ListedRoom } = $props();
  const attempt = new Attempt();
  let isRestarting = $state(false);
  const status = $derived(keys.rooms.get(room.id));
  const unconfirmed = $derived(status?.people.filter(({ standing }) => standing === "unconfirmed").map(({ user }) => nameOf(user)).join(", ") ?? "");
</script>

<div class="locked">
  <Icon name="lock" size={32} />
  <h2>{words.isEncrypted}</h2>
  {#if keys.account?.state === "no_keys"}
    <p class="soft">{words.needsKeys}</p>
    <button class="button primary" type="button" disabled={attempt.busy} onclick={() => attempt.run(() => keys.create())}>{words.setUp}</button>
  {:else if !keys.isReady}
    <p class="soft">{words.locked}</p>
    <button class="button primary" type="button" onclick={() => (keys.dialog = "unlock")}>{words.unlock}</button>
  {:else if status?.access === "unconfirmed"}
    <p class="soft" role="status">{words.unconfirmed(unconfirmed)}</p>
    <button class="button primary" type="button" disabled={attempt.busy} onclick={() => attempt.run(() => keys.api.confirm(room.id))}>{words.goOnWith}</button>
    <button class="link" type="button" onclick={() => (isRestarting = true)}>{words.goOnWithout}</button>
  {:else}
    <p class="soft" role="status">{words.waitsForMember}</p>
    <button class="link" type="button" onclick={() => (isRestarting = true)}>{words.nobodyCan}</button>
  {/if}
  <Failure error={attempt.failure} />
</div>
{#if isRestarting}<EncryptDialog {room} restarts onclose={() => (isRestarting = false)} />{/if}

<style>
  .locked { display: grid; flex: 1; place-content: center; justify-items: center; gap: var(--s3); padding: var(--s4); overflow-y: auto; text-align: center; }
  p { max-width: 28rem; }
</style>
