<script lang="ts">
  import { nameFiles } from "../lib/messages/gist.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import type { MessageLine } from "../lib/timeline/lines.js";
  import Dialog from "../parts/Dialog.svelte";
  import Markup from "../parts/Markup.svelte";

  let { line, onclose }: { line: MessageLine; onclose: () => void } = $props();
</script>

<Dialog title={t.editHistory} {onclose} wide>
  <ol>
    {#each line.versions as version (version.at)}
      <li><time class="soft tiny" datetime={new Date(version.at).toISOString()}>{moment(version.at)}</time><div dir="auto">{#if version.text}<Markup text={version.text} />{:else}{nameFiles(version.files)}{/if}</div></li>
    {/each}
  </ol>
</Dialog>

<style>
  ol { display: grid; gap: var(--s3); margin: 0; padding: 0; list-style: none; }
  li { padding-bottom: var(--s3); border-bottom: 1px solid var(--line); }
  li:last-child { border: 0; }
</style>
