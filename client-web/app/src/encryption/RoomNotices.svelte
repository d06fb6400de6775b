<script lang="ts">
  import { isMessage, type ListedRoom } from "@rookery/sdk";
  import type { PersonStatus } from "@rookery/sdk/encryption";
  import { onMount, untrack } from "svelte";
  import { invitedIn } from "../lib/rooms/conversations.js";
  import { likes } from "../lib/composer/emoji.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import EncryptDialog from "./EncryptDialog.svelte";
  import EvictionNote from "./EvictionNote.svelte";
  import { keys } from "./keys.svelte.js";
  import LockedRoom from "./LockedRoom.svelte";
  import { isUnlisted, loadMembers, type Members } from "./members.js";
  import PeopleDialog from "./PeopleDialog.svelte";
  import { nameOf } from "./remarks.js";

  /** What the user has to know or decide in an encrypted room, above its messages. */
  let { room }: { room: ListedRoom } = $props();
  /** People whom the notices ask about. The dialog has all. */
  const MOST_ASKED = 2;
  /** The list leaves out unreadable messages, and would load all pages in search of others. It stops after so many in a row. */
  const MOST_UNREADABLE = 500;
  const id = untrack(() => room.id);
  const log = chat.log(id);
  let members = $state.raw<Members>();
  /** Found when `members` were loaded, so that both lists are of the same moment. */
  let unlisted = $state.raw<PersonStatus[]>([]);

  const status = $derived(keys.rooms.get(id));
  const having = (...standings: PersonStatus["standing"][]) =>
    status?.people.filter(({ user, standing }) => user !== chat.me?.id && standings.includes(standing)) ?? [];
  const names = (people: PersonStatus[]) => people.map(({ user }) => nameOf(user)).join(", ");
  const entries = $derived(log.shown(chat.timelines.get(id) ?? chat.rookery.timeline(id)).entries);
  /** The list says who is invited, also to those who can't ask the server for them. */
  const strangers = $derived(unlisted.filter(({ user }) => !invitedIn(entries).includes(user)));
  const lastChange = $derived(entries.findLast(({ kind, body }) => kind === "membership" && body?.["change"] === "joined")?.seq);

  onMount(() => {
    likes.isPaused = true;
    return () => (likes.isPaused = false);
  });

  // A member may let the user in while the question is open.
  $effect(() => void (keys.isLocked(room) || (keys.restarting = null)));

  $effect(() => {
    void lastChange;
    if (!status) return;
    const { people } = status;
    let isCurrent = true;
    untrack(() => Promise.all([loadMembers(room), keys.decryptPages(id)])).then(
      ([found]) => {
        if (isCurrent) [members, unlisted] = [found, people.filter((person) => isUnlisted(person, found))];
      },
      () => {},
    );
    return () => (isCurrent = false);
  });

  $effect(() => {
    const { past } = log;
    const oldest = past?.entries.filter((entry) => isMessage(entry) && !entry.masked).slice(0, MOST_UNREADABLE) ?? [];
    if (past && past.first <= past.base && oldest.length === MOST_UNREADABLE && oldest.every((entry) => entry.sealed))
      log.past = { ...past, first: past.base + 1 };
  });

  async function letIn({ user, standing, safety_number }: PersonStatus) {
    const name = `${nameOf(user)} (@${chat.profile(user)?.name ?? "…"})`;
    const text = standing === "new_keys" ? words.letInNewKeys : status?.shares_history ? words.letInWithHistory : words.letInFromNow;
    if (await keys.ask({ title: words.askLetIn(name), text, act: words.letIn })) await keys.api.letIn(id, user, safety_number ?? "");
  }
</script>

{#snippet notice(text: string, act?: string, onclick?: () => void)}
  <div class="note line">
    <p class="grow">{text}</p>
    {#if act}<button class="button small" type="button" {onclick}>{act}</button>{/if}
  </div>
{/snippet}

<div class="notices" role="status">
  {#if keys.recoveryCode && keys.dialog !== "code"}{@render notice(words.codeUnsaved, words.showCode, () => (keys.dialog = "code"))}{/if}
  <EvictionNote />
  {#if keys.failure && !keys.account}<p class="note danger">{words.cantStart} {reason(keys.failure)}</p>
  {:else if !keys.isLocked(room)}
    {#if strangers.length && room.role === "member" && room.visibility === "private" && !room.people}{@render notice(
        words.notJoined(names(strangers)),
      )}
    {:else if strangers.length}<p class="note danger">{words.unlisted(names(strangers))}</p>{/if}
    {#each having("waiting", "new_keys").slice(0, MOST_ASKED) as person (person.user)}
      {@render notice(words[person.standing === "waiting" ? "waits" : "hasNewKeys"](nameOf(person.user)), words.letIn, () =>
        letIn(person).catch(chat.tellError),
      )}
    {/each}
    {@const others = having("waiting", "new_keys").length - MOST_ASKED}
    {#if others > 0}{@render notice(t.andMore(others), t.showMore, () => (keys.detailed = id))}{/if}
    {#if having("no_keys").length}{@render notice(words.withoutKeys(names(having("no_keys"))))}{/if}
  {/if}
</div>
{#if keys.isLocked(room)}<LockedRoom {room} />{/if}
{#if keys.restarting === id}<EncryptDialog {room} restarts onclose={() => (keys.restarting = null)} />{/if}
{#if keys.detailed === id}<PeopleDialog
    {status}
    invited={members?.invited ?? []}
    {unlisted}
    onletin={letIn}
    onclose={() => (keys.detailed = null)}
  />{/if}

<style>
  .notices {
    flex: none;
    max-height: 40dvh;
    overflow-y: auto;
  }
  .note {
    flex-wrap: wrap;
    margin: var(--s2) var(--s4) 0;
    overflow-wrap: anywhere;
  }
  .grow {
    min-width: 10rem;
  }
</style>
