<script lang="ts">
  import { filesOf, MessageFold, textOf, writtenAt, type ListedRoom, type Seq } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { nameFiles } from "../lib/messages/gist.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Dialog from "../parts/Dialog.svelte";
  import Markup from "../parts/Markup.svelte";
  import { messageTexts as words } from "../texts/messages.js";

  let { line, room, onclose }: { line: MessageLine; room: ListedRoom; onclose: () => void } = $props();
  const fold = new MessageFold();
  let loaded = $state.raw<MessageLine["versions"]>();
  let older = $state<Seq | null>();

  const text = $derived(line.text);
  // The timeline has all edits of its own messages, and a page only the last one.
  $effect(() => {
    void text;
    untrack(() => {
      older = undefined;
      if (room.durability === "durable" && !chat.rookery.timeline(room.id).entries.includes(line.entry)) load().catch(chat.tellError);
    });
  });

  async function load() {
    const page = await chat.rookery.rest.versions(room.id, line.seq, older);
    for (const entry of page.items) fold.add(entry);
    loaded = fold
      .of(page.items[0]!)
      .versions.map((version) => ({ at: writtenAt(version), text: textOf(version), files: filesOf(version) }));
    older = page.older;
  }
</script>

<Dialog title={t.editHistory} {onclose} wide>
  {#if older}<button class="button small" type="button" onclick={() => load().catch(chat.tellError)}>{words.olderEdits}</button>{/if}
  <ol>
    {#each loaded ?? line.versions as version}
      <li>
        <time class="soft tiny" datetime={new Date(version.at).toISOString()}>{moment(version.at)}</time>
        <div dir="auto">
          {#if version.text}<Markup text={version.text} />{:else}{nameFiles(version.files)}{/if}
        </div>
      </li>
    {/each}
  </ol>
</Dialog>

<style>
  ol {
    display: grid;
    gap: var(--s3);
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    padding-bottom: var(--s3);
    border-bottom: 1px solid var(--line);
  }
  li:last-child {
    border: 0;
  }
</style>
