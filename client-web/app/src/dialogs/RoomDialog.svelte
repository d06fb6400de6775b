<script lang="ts">
  import { Refusal, type ListedRoom, type Profile } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { blocked } from "../blocks/blocked.svelte.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { onlyModerates } from "../lib/rooms/permissions.js";
  import { closeConversation } from "../lib/rooms/closed.svelte.js";
  import { isNotices, isOwnNotes } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import { archivedNote } from "../lib/rooms/archived.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { words } from "../texts/permissions.js";
  import { words as listTexts } from "../texts/list.js";
  import { roomTexts } from "../texts/rooms.js";
  import AvatarField from "./AvatarField.svelte";
  import Reports from "./Reports.svelte";
  import RoomIntegrations from "./RoomIntegrations.svelte";
  import RoomNotifications from "./RoomNotifications.svelte";
  import RoomPermissions from "./RoomPermissions.svelte";

  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
  const { rest } = chat.rookery;
  const direct = $derived(room.visibility === "direct");
  const admin = $derived(!direct && room.role !== "member");
  const owner = $derived(!direct && room.role === "owner");
  let name = $state(untrack(() => room.name ?? ""));
  let topic = $state(untrack(() => room.topic ?? ""));
  let visibility = $state(untrack(() => room.visibility));
  let slow = $state(untrack(() => room.slow_mode_s));
  let asking = $state<"leave" | "archive" | "delete" | null>(null);
  const attempt = new Attempt(() => onclose());

  const save = attempt.submit(async () => {
    const changed = await rest.changeRoom(room.id, {
      ...(name.trim() !== room.name && { name: name.trim() }),
      ...(topic.trim() !== (room.topic ?? "") && { topic: topic.trim() }),
      ...(visibility !== room.visibility && { visibility: visibility as "public" | "private" }),
      ...(slow !== room.slow_mode_s && { slow_mode_s: slow }),
    });
    chat.rookery.learnRoom({ ...room, ...changed, role: room.role });
  });
  const leave = () => attempt.run(() => chat.leave(room.id));
  const remove = () => attempt.run(() => chat.deleteRoom(room.id));
  const archive = () => attempt.run(() => rest.archiveRoom(room.id));
  const unarchive = () =>
    attempt.run(() =>
      rest.unarchiveRoom(room.id).catch((error: unknown) => {
        throw error instanceof Refusal && error.code === "forbidden"
          ? new Refusal("other", words.archivedByAdministrator, error.status)
          : error;
      }),
    );
  const questions = $derived({
    leave: { text: t.askLeave, act: t.leave, run: leave },
    archive: { text: words.askArchive, act: words.archive, run: archive },
    delete: { text: roomTexts.askDeleteRoom, act: t.delete, run: remove },
  });
  const peer = $derived(direct && !isNotices(room) && !isOwnNotes(room, chat.me?.id) ? room.peer : null);
  const block = ({ id, display_name }: Profile) =>
    attempt.run(async () => {
      await blocked.add(id);
      chat.tell(roomTexts.isBlocked(display_name));
    });
</script>

<Dialog title={t.about(chat.title(room))} {onclose}>
  {#if room.archived}<p class="note">{archivedNote(room)}</p>{/if}
  {#if admin && !room.archived}
    <div class="line">
      <RoomSign {room} size="large" /><AvatarField isSet={!!room.avatar} onsave={(picture) => chat.setRoomAvatar(room, picture)} />
    </div>
    <form class="form" onsubmit={save}>
      <div class="field">
        <label for="name">{t.name}</label><input class="input" id="name" bind:value={name} required maxlength="64" autocomplete="off" />
      </div>
      <div class="field">
        <label for="topic">{t.topic}</label><input class="input" id="topic" bind:value={topic} maxlength="256" autocomplete="off" />
      </div>
      <div class="field">
        <label for="visibility">{t.visibility}</label>
        <select
          class="input"
          id="visibility"
          disabled={room.encrypted || (chat.isRestricted && room.visibility !== "public")}
          bind:value={visibility}
        >
          <option value="public">{t.public}</option><option value="private">{t.private}</option>
        </select>
      </div>
      <div class="field">
        <label for="slow">{roomTexts.slowMode}</label>
        <select class="input" id="slow" bind:value={slow}>
          {#each [0, 5, 15, 60, 300, 3600] as seconds (seconds)}<option value={seconds}>
              {seconds === 0 ? t.off : t.duration(seconds)}
            </option>{/each}
        </select>
      </div>
      <div class="line end"><button class="button primary">{t.save}</button></div>
    </form>
  {:else if !direct}
    <p>{room.topic || t.hasNoTopic}</p>
    <p class="soft tiny">{room.visibility === "private" ? roomTexts.privateLong : roomTexts.publicLong}</p>
  {:else}
    <p class="soft">{isNotices(room) ? t.noticesNote : roomTexts.onlyTwo}</p>
  {/if}
  {#if admin}<Reports {room} onleave={onclose} />{/if}
  <RoomNotifications {room} />
  {#if !direct && !room.archived && (admin || !room.external_id) && !onlyModerates(room)}<RoomPermissions {room} />{/if}
  {#if (admin && !room.archived && !onlyModerates(room)) || (direct && !isNotices(room))}<RoomIntegrations {room} />{/if}
  <Failure error={attempt.failure} />
  {#if asking}
    {@const { text, act, run } = questions[asking]}
    <div class="note danger form">
      <p role="alert">{text}</p>
      <div class="line end">
        <button class="button" type="button" {@attach (button) => button.focus()} onclick={() => (asking = null)}>{t.cancel}</button>
        <button class="button danger" type="button" onclick={run}>{act}</button>
      </div>
    </div>
  {:else}
    <div class="line actions">
      {#if peer && isBlocked(peer.id)}<button class="button" type="button" onclick={() => attempt.run(() => blocked.remove(peer.id))}>
          {t.unblock}
        </button>
      {:else if peer}<button class="button danger" type="button" onclick={() => block(peer)}>
          {roomTexts.block(peer.display_name)}
        </button>{/if}
      {#if direct}<button class="button" type="button" onclick={() => attempt.run(() => closeConversation(room))}>
          <Icon name="close" size={18} />{listTexts.closeConversation}
        </button>
      {:else}<button class="button danger" type="button" onclick={() => (asking = "leave")}>
          <Icon name="leave" size={18} />{t.leave}
        </button>{/if}
      {#if owner}<button class="button" type="button" onclick={room.archived ? unarchive : () => (asking = "archive")}>
          <Icon name="archive" size={18} />{room.archived ? words.unarchive : words.archive}
        </button>{/if}
      {#if owner && !room.archived}<button class="button danger" type="button" onclick={() => (asking = "delete")}>
          <Icon name="trash" size={18} />{t.delete}
        </button>{/if}
    </div>
  {/if}
</Dialog>

<style>
  .actions {
    flex-wrap: wrap;
  }
</style>
