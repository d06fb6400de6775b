<script lang="ts" module>
  import type { Mentions, Seq } from "@rookery/sdk";

  /** Whom the last message named without notifying them: an edit has added them, they are too many, or the user may not mention everybody, or not in a thread. */
  export type Missed = { why: "edit"; seq: Seq; mentions: Mentions } | { why: "forbidden" | "thread" | "many" };
</script>

<script lang="ts">
  import { inThread, withMentions, type ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { EVERYBODY } from "../lib/markup/mentions.js";
  import { repliesAlwaysInRoom } from "../lib/rooms/permissions.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/attention.js";

  let { room, thread, missed, onclose }: { room: ListedRoom; thread: Seq | undefined; missed: Missed | null; onclose: () => void } =
    $props();

  const namesOf = ({ users, room }: Mentions): string =>
    [...users.flatMap((user) => chat.profile(user)?.name ?? []), ...(room ? [EVERYBODY] : [])].map((name) => `@${name}`).join(", ");

  function notify({ seq, mentions }: Missed & { why: "edit" }) {
    const body = withMentions(namesOf(mentions), mentions);
    chat.rookery.send(room.id, thread === undefined ? body : inThread(body, repliesAlwaysInRoom(room)), { target: thread ?? seq });
    onclose();
  }
</script>

<div role="status">
  {#if missed}
    <div class="note line">
      <p class="grow">{missed.why === "edit" ? words.editNotifiesNobody(namesOf(missed.mentions)) : words.notEverybody[missed.why]}</p>
      {#if missed.why === "edit"}<button class="button small" type="button" onclick={() => notify(missed)}>
          {words.notifyByReply}
        </button>{/if}
      <button class="icon-button small" type="button" aria-label={t.close} title={t.close} onclick={onclose}>
        <Icon name="close" size={16} />
      </button>
    </div>
  {/if}
</div>

<style>
  .note {
    flex-wrap: wrap;
    margin-bottom: var(--s2);
    padding-block: var(--s1);
    padding-inline-end: var(--s1);
    background: var(--warn-wash);
    color: var(--warn);
    overflow-wrap: anywhere;
  }
  p {
    min-width: min(12rem, 100%);
  }
</style>
