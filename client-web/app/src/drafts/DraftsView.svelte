<script lang="ts">
  import Quoted from "../later/Quoted.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { drafts } from "./drafts.svelte.js";
  import { attachments } from "../lib/files/attachments.svelte.js";
  import { gist } from "../lib/messages/gist.js";
  import { roomHref, threadHref } from "../lib/navigation/route.svelte.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import RoomSign from "../parts/RoomSign.svelte";
  import { draftTexts as words } from "../texts/drafts.js";
  import ListView from "../views/ListView.svelte";
  import { listedDrafts, type ListedDraft } from "./listed.js";
  import { isSaved } from "./sync.js";

  /** Writing in a draft does not move it. */
  const order = new FixedOrder<ListedDraft>(({ key }) => key);
  const items = $derived(order.of(listedDrafts()));
  const hrefOf = ({ room, thread }: ListedDraft): string => (thread === undefined ? roomHref(room.id) : threadHref(room.id, thread));

  function discard({ key, room }: ListedDraft) {
    const [{ text, reply, edit }, files] = [drafts.get(key), attachments.of(key)];
    drafts.change(key, { text: "", reply: undefined, edit: undefined });
    for (const { id } of files) attachments.remove(key, id);
    chat.tell(words.discarded, () => {
      drafts.change(key, { text: [text, drafts.get(key).text].filter(Boolean).join("\n"), reply, edit });
      if (files.length)
        void attachments.add(
          room.id,
          key,
          files.map(({ file }) => file),
        );
    });
  }
</script>

<ListView title={words.drafts} {items} {hrefOf}>
  {#snippet row({ key, room, thread })}
    {@const draft = drafts.get(key)}
    {@const files = attachments.of(key).map(({ file }) => file.name)}
    {@const isLocal = !isSaved(draft) || !draft.text.trim()}
    <span class="sign"><RoomSign {room} size={room.peer || room.people ? "normal" : "small"} /></span>
    <span class="grow">
      <span class="line">
        <strong class="grow cut" dir="auto">{chat.title(room)}</strong>{#if draft.at}<span class="soft tiny">
            {shortMoment(draft.at)}
          </span>{/if}
      </span>
      {#if thread !== undefined}<span class="unseen">{t.thread}</span><Quoted room={room.id} seq={thread} />{/if}
      <span class="text" dir="auto">{gist(draft.text.trim() ? draft.text : (draft.edit?.text ?? ""))}</span>
      {#if files.length}<span class="line soft">
          <Icon name="attach" size={14} /><span class="cut" dir="auto">{files.join(", ")}</span>
        </span>{/if}
      {#if isLocal || files.length}<span class="soft tiny">{isLocal ? words.onlyHere : words.filesOnlyHere}</span>{/if}
    </span>
  {/snippet}
  {#snippet actions(item)}
    <button class="icon-button" type="button" aria-label={words.discard} title={words.discard} onclick={() => discard(item)}>
      <Icon name="trash" size={16} />
    </button>
  {/snippet}
  {#snippet status()}{#if !items.length}<Icon name="edit" size={32} />
      <p>{words.empty}</p>{/if}{/snippet}
</ListView>

<style>
  .sign {
    display: grid;
    place-items: center;
    flex: none;
    width: 36px;
    height: 36px;
  }
  .text {
    display: -webkit-box;
    overflow: hidden;
    font-size: var(--text-l);
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 3;
    line-clamp: 3;
  }
</style>
