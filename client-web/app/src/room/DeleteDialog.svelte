<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { gistOfLine } from "../lib/messages/gist.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Dialog from "../parts/Dialog.svelte";

  let { line, room, onclose }: { line: MessageLine; room: string; onclose: () => void } = $props();

  function remove() {
    chat.rookery.delete(room, line.seq);
    onclose();
  }
</script>

<Dialog title={t.deleteThis} {onclose}>
  <blockquote dir="auto">{gistOfLine(line)}</blockquote>
  <p class="soft">{t.deleteForAll}</p>
  <div class="line end">
    <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
    <!-- svelte-ignore a11y_autofocus -->
    <button class="button danger primary" type="button" autofocus onclick={remove}>{t.delete}</button>
  </div>
</Dialog>

<style>
  blockquote {
    display: -webkit-box;
    margin: 0;
    padding: var(--s2) var(--s3);
    overflow: hidden;
    border-radius: var(--radius);
    background: var(--side);
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 4;
    line-clamp: 4;
  }
</style>
