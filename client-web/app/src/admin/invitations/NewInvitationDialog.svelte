<script lang="ts">
  import Field from "../../integrations/Field.svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { roomNameOf } from "../format.js";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import RoomsField from "../parts/RoomsField.svelte";
  import type { Invitation, RoomName, Settings } from "../resources.js";
  import { words } from "../texts/invitations.js";

  let { settings, oncreated, onclose }: { settings: Settings; oncreated: (invitation: Invitation & { url: string }) => void; onclose: () => void } = $props();
  const DAY_S = 86_400;
  const DAYS = [1, 7, 30, 90, 365];
  const id = $props.id();
  let byMail = $state(false);
  let email = $state("");
  let days = $state(7);
  let max_uses = $state<number | null>(null);
  let rooms = $state.raw<RoomName[]>([]);

  async function run() {
    const limit = byMail ? { email } : max_uses ? { max_uses } : {};
    oncreated(await api.invite({ expires_in_s: days * DAY_S, rooms: rooms.map((room) => room.id), ...limit }));
    return byMail ? words.mailed(email) : undefined;
  }
</script>

<ActionDialog title={t.invitePeople} effects={[]} act={byMail ? words.send : t.createLink} {run} {onclose}>
  {#if settings.mail}
    <div class="switcher">
      <button type="button" aria-pressed={!byMail} onclick={() => (byMail = false)}>{words.byLink}</button>
      <button type="button" aria-pressed={byMail} onclick={() => (byMail = true)}>{words.byMail}</button>
    </div>
  {/if}
  {#if byMail}<Field label={t.email} help={words.mailHelp} type="email" required bind:value={email} />
  {:else}
    <div class="field">
      <label for="{id}-uses">{words.maxUses}</label>
      <input class="input" id="{id}-uses" type="number" min="1" placeholder={words.unlimited} bind:value={max_uses} />
    </div>
  {/if}
  <div class="field">
    <label for="{id}-days">{words.validFor}</label>
    <select class="input" id="{id}-days" bind:value={days}>{#each DAYS as count (count)}<option value={count}>{t.duration(count * DAY_S)}</option>{/each}</select>
  </div>
  <RoomsField label={t.rooms} help={words.roomsHelp(settings.default_rooms.map(roomNameOf).join(", "))} bind:rooms />
</ActionDialog>
