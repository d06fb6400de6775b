<script lang="ts">
  import type { Invite, ListedRoom, NewInvite, Profile } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { inviteUser } from "../lib/rooms/invite.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import PeopleSearch from "../parts/PeopleSearch.svelte";
  import { roomTexts } from "../texts/rooms.js";
  import ConfirmDialog from "./ConfirmDialog.svelte";

  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
  let made = $state.raw<NewInvite | null>(null);
  let invites = $state.raw<Invite[]>([]);
  let revoking = $state.raw<Invite | null>(null);
  let once = $state(false);
  const attempt = new Attempt();
  let told = $state("");
  const { rest } = chat.rookery;
  // Made from the address of this page: the server may know itself by another name.
  const url = $derived(made ? `${location.origin}${location.pathname}#/invite/${room.id}/${encodeURIComponent(made.secret)}` : "");

  const managesLinks = $derived(room.role !== "member");
  $effect(() => {
    if (managesLinks) void list();
  });

  const list = () => attempt.run(async () => (invites = (await rest.invites(room.id)).items));
  const invite = (profile: Profile) =>
    attempt.run(async () => {
      await inviteUser(room.id, profile);
      told = t.wasInvited(profile.display_name);
    });
  const make = () =>
    attempt.run(async () => {
      made = await rest.createInvite(room.id, once ? { max_uses: 1 } : {});
      await list();
    });
  const revoke = (one: Invite) =>
    attempt.run(async () => {
      revoking = null;
      await rest.revokeInvite(room.id, one.id);
      if (made?.id === one.id) made = null;
      await list();
    });
  const copy = () =>
    attempt.run(async () => {
      await navigator.clipboard.writeText(url);
      told = t.linkCopied;
    });
</script>

<Dialog title={roomTexts.inviteTo(chat.title(room))} {onclose} wide>
  <section aria-label={roomTexts.invitePerson}><PeopleSearch act={t.invite} onchoose={invite} /></section>
  {#if managesLinks}
    <section class="form" aria-label={roomTexts.inviteByLink}>
      <h3>{roomTexts.inviteByLink}</h3>
      {#if made}
        <div class="line">
          <input class="input grow" readonly value={url} aria-label={t.invitationLink} onfocus={(event) => event.currentTarget.select()} />
          <button class="button" type="button" onclick={copy}>{t.copy}</button>
        </div>
        <p class="soft tiny">{t.validUntil(moment(made.expires_at))}{made.max_uses ? roomTexts.linkOnce : ""}{roomTexts.shownOnce}</p>
      {:else}
        <div class="line">
          <label class="line grow"><input type="checkbox" bind:checked={once} />{roomTexts.onePersonOnly}</label>
          <button class="button primary" type="button" onclick={make}>{t.createLink}</button>
        </div>
      {/if}
      {#if invites.length}
        <ul>
          {#each invites as one (one.id)}
            <li class="line">
              <span class="grow soft tiny">{t.used(one.uses, one.max_uses ?? null, moment(one.expires_at))}</span><button
                class="button small danger"
                type="button"
                onclick={() => (revoking = one)}
              >
                {t.revoke}
              </button>
            </li>
          {/each}
        </ul>
      {/if}
    </section>
  {/if}
  <p role="status" class="tiny">{told}</p>
  <Failure error={attempt.failure} />
</Dialog>
{#if revoking}<ConfirmDialog
    title={t.askRevoke}
    text={t.askRevokeWhy}
    act={t.revoke}
    onclose={() => (revoking = null)}
    onconfirm={() => revoke(revoking!)}
  />{/if}

<style>
  section {
    display: grid;
    gap: 0.6rem;
  }
  p:empty {
    display: none;
  }
  li {
    padding: 0.15rem 0;
  }
</style>
