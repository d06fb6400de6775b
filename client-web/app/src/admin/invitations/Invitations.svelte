<script lang="ts">
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { adminHref } from "../../lib/navigation/route.svelte.js";
  import Icon from "../../parts/Icon.svelte";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf, nameOf, roomNameOf } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import { Paged } from "../paged.js";
  import AdminIcon from "../parts/AdminIcon.svelte";
  import Group from "../parts/Group.svelte";
  import LinkDialog from "../parts/LinkDialog.svelte";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import type { Invitation, InvitedRecipient, ResetLink } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/invitations.js";
  import InvitationRow from "./InvitationRow.svelte";
  import NewInvitationDialog from "./NewInvitationDialog.svelte";
  import OutcomesDialog from "./OutcomesDialog.svelte";
  import Unclaimed from "./Unclaimed.svelte";

  const settings = new Loaded(api.settings);
  const toServer = new Paged<Invitation>(({ id }) => id);
  const toRooms = new Paged<Invitation>(({ id }) => id);
  const resets = new Paged<ResetLink>(({ user }) => user.id);
  let unclaimed = $state<Unclaimed>();
  let isInviting = $state(false);
  let mailed = $state.raw<InvitedRecipient[] | null>(null);
  let made = $state.raw<(Invitation & { url: string }) | null>(null);

  $effect(() => toServer.show(api.invitations));
  $effect(() => toRooms.show(api.roomInvitations));
  $effect(() => resets.show(api.resetLinks));

  function oncreated(invitation: Invitation & { url: string }) {
    made = invitation;
    toServer.reload();
  }

  function onmailed(recipients: InvitedRecipient[]) {
    mailed = recipients;
    unclaimed?.reload();
    toServer.reload();
  }

  const askRevoke = <T,>(list: Paged<T>, item: T, effect: string, revoke: () => Promise<void>) =>
    admin.ask({
      title: t.askRevoke,
      effects: [effect],
      act: t.revoke,
      isDangerous: true,
      async run() {
        await revoke();
        list.remove((one) => list.keyOf(one) === list.keyOf(item));
        return words.revoked;
      },
    });
</script>

<Page title={common.sections.invitations} help={words.help}>
  {#snippet actions()}
    <button
      class="button primary"
      type="button"
      disabled={!settings.value || settings.value.registration === "closed"}
      onclick={() => (isInviting = true)}
    >
      <Icon name="plus" size={16} />{t.invitePeople}
    </button>
  {/snippet}
  <WhenLoaded loaded={settings}>
    {#snippet children({ registration, inviters })}
      <p class="note" class:warn={registration !== "invited"}>
        {words.registration[registration]}
        {#if registration === "invited" && inviters === "administrators"}{words.onlyAdministrators}{/if}
        <a href={adminHref("settings")}>{common.sections.settings}</a>
      </p>
    {/snippet}
  </WhenLoaded>
  {#if settings.value}<Unclaimed bind:this={unclaimed} canMail={settings.value.mail} />{/if}
  <Group title={words.toServer}>
    <PagedList list={toServer} empty={words.noneToServer}>
      {#snippet children(invitations)}
        <ul class="card rows">
          {#each invitations as invitation (invitation.id)}
            <InvitationRow
              {invitation}
              title={invitation.email ?? t.invitationLink}
              rooms={invitation.rooms}
              onrevoke={() => askRevoke(toServer, invitation, t.askRevokeWhy, () => api.revokeInvitation(invitation.id))}
            />
          {/each}
        </ul>
      {/snippet}
    </PagedList>
  </Group>
  <Group title={words.toRooms} help={words.toRoomsHelp}>
    <PagedList list={toRooms} empty={words.noneToRooms}>
      {#snippet children(invitations)}
        <ul class="card rows">
          {#each invitations as invitation (invitation.id)}
            {@const room = invitation.rooms[0]!}
            <InvitationRow
              {invitation}
              title={roomNameOf(room)}
              rooms={[]}
              onrevoke={() => askRevoke(toRooms, invitation, t.askRevokeWhy, () => api.revokeRoomInvitation(room, invitation.id))}
            />
          {/each}
        </ul>
      {/snippet}
    </PagedList>
  </Group>
  <Group title={words.resets} help={words.resetsHelp}>
    <PagedList list={resets} empty={words.noResets}>
      {#snippet children(links)}
        <ul class="card rows">
          {#each links as link (link.user.id)}
            <li>
              <span class="emblem"><AdminIcon name="key" /></span>
              <div class="grow" id="reset-{link.user.id}">
                <a class="title" href={adminHref("people", link.user.id)}>{fullNameOf(link.user)}</a>
                <p class="help">{words.createdBy(link.created_by && nameOf(link.created_by))} · {t.validUntil(moment(link.expires_at))}</p>
              </div>
              <button
                class="button small danger"
                type="button"
                aria-describedby="reset-{link.user.id}"
                onclick={() =>
                  askRevoke(resets, link, words.revokeResetEffect(fullNameOf(link.user)), () => api.revokeResetLink(link.user.id))}
              >
                {t.revoke}
              </button>
            </li>
          {/each}
        </ul>
      {/snippet}
    </PagedList>
  </Group>
</Page>

{#if isInviting && settings.value}<NewInvitationDialog
    settings={settings.value}
    {oncreated}
    {onmailed}
    onclose={() => (isInviting = false)}
  />
{:else if mailed}<OutcomesDialog recipients={mailed} onclose={() => (mailed = null)} />
{:else if made}<LinkDialog
    title={t.invitePeople}
    label={t.invitationLink}
    url={made.url}
    help={t.validUntil(moment(made.expires_at))}
    onclose={() => (made = null)}
  />{/if}
