<script lang="ts">
  import type { Id, Profile } from "@rookery/sdk";
  import { chat } from "../../lib/chat.svelte.js";
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { adminHref, router } from "../../lib/navigation/route.svelte.js";
  import { isActive } from "../../lib/people/profiles.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { date, fullNameOf, nameOf, number, retentionName, roomNameOf } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import { Paged } from "../paged.js";
  import ActionRow from "../parts/ActionRow.svelte";
  import ChoosePerson from "../parts/ChoosePerson.svelte";
  import Group from "../parts/Group.svelte";
  import Page from "../parts/Page.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import type { AdminRoom, RoomMember } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/rooms.js";
  import RetentionDialog from "./RetentionDialog.svelte";

  let { id, onchange, ondelete }: { id: Id; onchange: (room: AdminRoom) => void; ondelete: (room: Id) => void } = $props();
  const loaded = new Loaded(async () => {
    const [room, settings] = await Promise.all([api.room(id), api.settings()]);
    return { room, settings };
  });
  const room = $derived(loaded.value?.room);
  const name = $derived(room ? roomNameOf(room) : words.room);
  let dialog = $state<"member" | "owner" | "retention" | null>(null);
  const close = () => (dialog = null);
  const members = new Paged<RoomMember>(({ user }) => user.id);
  $effect(() => members.show((cursor) => api.members(id, cursor)));

  /** Shows the room as an action has left it, and passes the action's notice on. */
  async function changed(notice: string): Promise<string> {
    await loaded.load();
    if (room) onchange(room);
    return notice;
  }

  const ownEntry = (user: Profile): string[] =>
    user.id === chat.me?.id && room?.visibility === "private" && !chat.room(id)?.role ? [words.addSelfEffect] : [];

  const askAdd = (user: Profile) =>
    admin.ask({
      title: words.askAdd(fullNameOf(user), name),
      effects: [...ownEntry(user), words.addEffect(room?.history === "all")],
      act: t.add,
      run: () =>
        api
          .addMember(id, user.id)
          .then(() => members.reload())
          .then(() => changed(words.added(nameOf(user)))),
    });
  const askRemove = (user: Profile) =>
    admin.ask({
      title: words.askRemove(fullNameOf(user), name),
      effects: [words.removeEffect, ...(room?.visibility === "public" ? [words.mayReturn] : [])],
      act: words.remove,
      isDangerous: true,
      async run() {
        await api.removeMember(id, user.id);
        // Their bots have left, too.
        members.reload();
        return changed(words.removed(nameOf(user)));
      },
    });
  const askOwner = (user: Profile) =>
    admin.ask({
      title: words.askOwner(fullNameOf(user), name),
      effects: [...ownEntry(user), words.ownerEffect],
      act: t.makeOwner,
      needsPassword: true,
      run: (password) =>
        api
          .setOwner(id, user.id, password)
          .then(() => members.reload())
          .then(() => changed(words.ownerSet(nameOf(user)))),
    });
  const askArchive = () =>
    admin.ask({
      title: words.askArchive(name),
      effects: [words.archiveEffect],
      act: words.archive,
      run: () => api.setArchived(id, true).then(() => changed(words.wasArchived)),
    });
  const askUnarchive = () =>
    admin.ask({
      title: words.askUnarchive(name),
      effects: [words.unarchiveEffect],
      act: words.unarchive,
      run: () => api.setArchived(id, false).then(() => changed(words.wasUnarchived)),
    });
  const askDelete = () =>
    admin.ask({
      title: words.askDelete(name),
      effects: words.deleteEffects,
      act: t.delete,
      isDangerous: true,
      needsPassword: true,
      async run(password) {
        const gone = id;
        await api.deleteRoom(gone, password);
        ondelete(gone);
        router.replace(adminHref("rooms"));
        return words.deleted;
      },
    });
</script>

<Page title={name} help={room?.topic ?? ""} parent="rooms">
  {#snippet actions()}
    {#if room}<a class="button" href={adminHref("activity")} onclick={() => (admin.activity = { room: { id, name } })}>
        {common.showActivity}
      </a>{/if}
  {/snippet}
  <WhenLoaded {loaded}>
    {#snippet children({ room, settings })}
      {#if room.archived}<p class="note warn">{words.isArchived}</p>{/if}
      <dl class="card padded facts">
        <div>
          <dt>{t.visibility}</dt>
          <dd>{room.visibility === "public" ? t.public : t.private}{room.encrypted ? ` · ${common.encrypted}` : ""}</dd>
        </div>
        <div>
          <dt>{words.owner}</dt>
          {#each room.owners as owner (owner.id)}
            <dd>
              {#if owner.bot}{nameOf(owner)}{:else}<a href={adminHref("people", owner.id)}>{nameOf(owner)}</a>{/if}
            </dd>
          {:else}<dd>{words.noOwner}</dd>{/each}
        </div>
        <div>
          <dt>{t.memberList}</dt>
          <dd>{number(room.member_count ?? 0)}</dd>
        </div>
        <div>
          <dt>{words.lastActivity}</dt>
          <dd>{room.last_activity ? moment(room.last_activity) : words.noActivity}</dd>
        </div>
        <div>
          <dt>{words.created}</dt>
          <dd>{date(room.created_at)}</dd>
        </div>
      </dl>
      <Group title={common.manage}>
        <ul class="card rows">
          <ActionRow
            title={t.memberList}
            help={room.encrypted ? words.membersEncrypted : words.membersHelp}
            act={t.addSomebody}
            disabled={!!room.encrypted}
            onclick={() => (dialog = "member")}
          />
          <ActionRow title={words.owner} help={words.ownerHelp} act={words.changeOwner} onclick={() => (dialog = "owner")} />
          {#if room.durability === "durable"}
            <ActionRow
              title={common.retention}
              help={room.retention ? retentionName(room.retention) : `${words.serverDefault}: ${retentionName(settings.retention)}`}
              act={words.setRetention}
              onclick={() => (dialog = "retention")}
            />
          {/if}
          <ActionRow
            title={words.archiveTitle}
            help={words.archiveHelp}
            act={room.archived ? words.unarchive : words.archive}
            onclick={room.archived ? askUnarchive : askArchive}
          />
          <ActionRow title={words.deleteTitle} help={words.deleteHelp} act={t.delete} isDangerous onclick={askDelete} />
        </ul>
      </Group>
      <Group title={t.memberList}>
        <PagedList list={members} empty={words.noMembers}>
          {#snippet children(items)}
            <ul class="card rows">
              {#each items as { user, role } (user.id)}
                <li>
                  <PersonLabel {user} more={t.roles[role]} isLink />
                  {#if role !== "owner" || room.owners.length > 1}
                    <button
                      class="button small danger"
                      type="button"
                      aria-label={t.removeNamed(nameOf(user))}
                      onclick={() => askRemove(user)}
                    >
                      {words.remove}
                    </button>
                  {/if}
                </li>
              {/each}
            </ul>
          {/snippet}
        </PagedList>
      </Group>
      {#if dialog === "retention"}<RetentionDialog {room} {settings} onsaved={() => changed(t.saved)} onclose={close} />{/if}
    {/snippet}
  </WhenLoaded>
</Page>

{#if dialog === "member"}<ChoosePerson title={t.addSomebody} accepts={isActive} onchoose={askAdd} onclose={close} />{/if}
{#if dialog === "owner"}<ChoosePerson title={words.changeOwner} accepts={isActive} onchoose={askOwner} onclose={close} />{/if}
