<script lang="ts">
  import type { Id, InvitePreview } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { needRooms } from "../lib/rooms/older.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { isForServer, roomHref, router } from "../lib/navigation/route.svelte.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import Logo from "../parts/Logo.svelte";
  import { invitationTexts } from "../texts/invitation.js";

  let { room, secret }: { room: Id; secret: string } = $props();
  let preview = $state.raw<InvitePreview | null>(null);
  const attempt = new Attempt();

  needRooms(() => (isForServer(room) ? [] : [room]));
  // Whoever created an account with this link is a member already. Back does not lead here again.
  const leadsTo = $derived(chat.room(room)?.role ? roomHref(room) : null);

  $effect(() => {
    if (leadsTo) return router.replace(leadsTo);
    if (isForServer(room)) return;
    chat.rookery.rest.previewInvite(room, secret).then(
      (told) => (preview = told),
      (error) => (attempt.failure = error),
    );
  });

  const join = () => attempt.run(async () => chat.rookery.learnRoom(await chat.rookery.rest.join(room, secret)));
</script>

<main>
  <div class="card">
    <Logo size={56} />
    {#if isForServer(room)}
      <h1>{invitationTexts.alreadyMember(isolated(chat.serverName))}</h1>
      <p class="soft">{invitationTexts.linkForNewcomers(isolated(chat.me?.display_name ?? ""))}</p>
      <a class="button primary" href="#/">{t.backToYourRooms}</a>
    {:else if attempt.failure}
      <h1>{invitationTexts.invalidInvitation}</h1>
      <p class="soft" role="alert">{reason(attempt.failure)}</p>
      <a class="button" href="#/">{t.backToYourRooms}</a>
    {:else if preview}
      {#if chat.server.name}<h2 dir="auto">{chat.server.name}</h2>{/if}
      <p class="soft">
        {preview.invited_by ? invitationTexts.invitesYou(isolated(preview.invited_by.display_name)) : invitationTexts.invitedTo}
      </p>
      <h1 dir="auto">{preview.room.name ?? t.aRoom}</h1>
      {#if preview.room.topic}<p dir="auto">{preview.room.topic}</p>{/if}
      {#if preview.room.member_count}<p class="soft tiny">{t.members(preview.room.member_count)}</p>{/if}
      <div class="line">
        <a class="button" href="#/">{t.notNow}</a>
        <button class="button primary" type="button" disabled={attempt.busy} onclick={join}>{invitationTexts.joinRoom}</button>
      </div>
      <p class="soft tiny">{t.validUntil(moment(preview.expires_at))}</p>
    {:else}<p class="soft" role="status">{invitationTexts.loadingInvitation}</p>{/if}
  </div>
</main>

<style>
  main {
    display: grid;
    place-items: center;
    padding: 1rem;
  }
  .card {
    display: grid;
    justify-items: center;
    gap: 0.6rem;
    max-width: 520px;
    text-align: center;
    overflow-wrap: anywhere;
  }
  .line {
    margin: 0.6rem 0;
  }
</style>
