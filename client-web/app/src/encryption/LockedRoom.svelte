<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import Icon from "../parts/Icon.svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import { keys } from "./keys.svelte.js";
  import { nameOf } from "./remarks.js";

  /** Says what to do in a room whose keys this device lacks. It takes the place of the messages, unless some can be read. */
  let { room }: { room: ListedRoom } = $props();
  const attempt = new Attempt();
  const status = $derived(keys.rooms.get(room.id));
  const unconfirmed = $derived(
    status?.people
      .filter(({ standing }) => standing === "unconfirmed")
      .map(({ user }) => nameOf(user))
      .join(", ") ?? "",
  );
  /** Who can let the user in. While there is somebody, a restart would only hide messages, so only the room's details offer it. */
  const members = $derived(
    status?.people.filter(({ user, standing }) => user !== chat.me?.id && ["member", "without_history"].includes(standing)) ?? [],
  );
</script>

<div class="locked" class:brief={!keys.hidesMessages(room)}>
  {#if keys.hidesMessages(room)}
    <Icon name="lock" size={32} />
    <h2>{words.isEncrypted}</h2>
  {/if}
  {#if keys.account?.state === "no_keys"}
    <p class="soft">{words.needsKeys}</p>
    <button class="button primary" type="button" disabled={attempt.busy} onclick={() => attempt.run(() => keys.create())}>
      {words.setUp}
    </button>
  {:else if !keys.isReady}
    <p class="soft">{words.locked}</p>
    <button class="button primary" type="button" onclick={() => (keys.dialog = "unlock")}>{words.unlock}</button>
  {:else if status?.access === "unconfirmed"}
    <p class="soft" role="status">{words.unconfirmed(unconfirmed)}</p>
    <button class="button primary" type="button" disabled={attempt.busy} onclick={() => attempt.run(() => keys.api.confirm(room.id))}>
      {words.goOnWith}
    </button>
    <button class="link" type="button" onclick={() => (keys.restarting = room.id)}>{words.goOnWithout}</button>
  {:else if members.length}
    <p class="soft" role="status">{words.waitsForMember(members.length === 1 ? nameOf(members[0]!.user) : words.anotherMember)}</p>
  {:else}
    <p class="soft" role="status">{words.nobodyIsLeft}</p>
    <button class="button" type="button" onclick={() => (keys.restarting = room.id)}>{words.restart}</button>
  {/if}
  <Failure error={attempt.failure} />
</div>

<style>
  .locked {
    display: grid;
    flex: 1;
    place-content: center;
    justify-items: center;
    gap: var(--s3);
    padding: var(--s4);
    overflow-y: auto;
    text-align: center;
  }
  .brief {
    flex: none;
    gap: var(--s2);
    border-bottom: 1px solid var(--line);
  }
  p {
    max-width: 28rem;
  }
</style>
