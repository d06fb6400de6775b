<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { roomNameOf } from "../format.js";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import RoomsField from "../parts/RoomsField.svelte";
  import type { Invitation, InvitedRecipient, RoomName, Settings } from "../resources.js";
  import { words } from "../texts/invitations.js";

  let {
    settings,
    oncreated,
    onmailed,
    onclose,
  }: {
    settings: Settings;
    oncreated: (invitation: Invitation & { url: string }) => void;
    onmailed: (recipients: InvitedRecipient[]) => void;
    onclose: () => void;
  } = $props();
  const DAY_S = 86_400;
  const DAYS = [1, 7, 30, 90, 365];
  const id = $props.id();
  let byMail = $state(false);
  let recipients = $state("");
  let guest = $state(false);
  let days = $state(7);
  let max_uses = $state<number | null>(null);
  let rooms = $state.raw<RoomName[]>([]);

  async function run() {
    const request = { expires_in_s: days * DAY_S, rooms: rooms.map((room) => room.id), guest };
    if (byMail) onmailed((await api.inviteList(recipients, request)).items);
    else oncreated(await api.invite({ ...request, ...(max_uses && { max_uses }) }));
  }
</script>

<ActionDialog title={t.invitePeople} effects={[]} act={byMail ? words.send : t.createLink} {run} {onclose}>
  {#if settings.mail}
    <div class="switcher">
      <button type="button" aria-pressed={!byMail} onclick={() => (byMail = false)}>{words.byLink}</button>
      <button type="button" aria-pressed={byMail} onclick={() => (byMail = true)}>{words.byMail}</button>
    </div>
  {/if}
  {#if byMail}
    <div class="field">
      <label for="{id}-list">{words.recipients}</label>
      <textarea
        class="input"
        id="{id}-list"
        rows="4"
        required
        autocapitalize="none"
        spellcheck="false"
        aria-describedby="{id}-help"
        bind:value={recipients}></textarea>
      <small id="{id}-help">{words.mailHelp}</small>
    </div>
  {:else}
    <div class="field">
      <label for="{id}-uses">{words.maxUses}</label>
      <input class="input" id="{id}-uses" type="number" min="1" placeholder={words.unlimited} bind:value={max_uses} />
    </div>
  {/if}
  <div class="field">
    <label for="{id}-days">{words.validFor}</label>
    <select class="input" id="{id}-days" bind:value={days}>
      {#each DAYS as count (count)}<option value={count}>{t.duration(count * DAY_S)}</option>{/each}
    </select>
  </div>
  <label class="choice">
    <input
      type="checkbox"
      bind:checked={guest}
      {@attach (box) => box.setCustomValidity(guest && !rooms.length ? words.guestsNeedRooms : "")}
    />
    <span>{words.asGuests}<small>{words.guestsHelp}</small></span>
  </label>
  <RoomsField label={t.rooms} help={words.roomsHelp(guest ? "" : settings.default_rooms.map(roomNameOf).join(", "))} bind:rooms />
</ActionDialog>

<style>
  textarea {
    height: auto;
    padding-block: var(--s2);
    resize: vertical;
  }
</style>
