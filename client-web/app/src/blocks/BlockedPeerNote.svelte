<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { blockTexts } from "../texts/blocks.js";
  import BlockedRow from "./BlockedRow.svelte";

  /** Stands in place of the composer of a direct conversation with a blocked user. */
  let { user }: { user: Id } = $props();
</script>

<div class="note" role="status"><BlockedRow {user} text={blockTexts.youHaveBlocked(isolated(chat.name(user)))} /></div>

<style>
  .note {
    flex: none;
    margin: var(--s2) var(--s3) 0;
    background: var(--side);
  }
</style>
