<script lang="ts">
  import type { RoomBotState } from "@rookery/sdk";
  import { integrationTexts as words } from "../texts/integrations.js";

  /** Says why the bot of a webhook or command can't post, and offers to restore it. Shows nothing while the bot is active. */
  let {
    name,
    state,
    isSwitchedOff,
    onrestore,
  }: {
    name: string;
    state: RoomBotState;
    isSwitchedOff: boolean;
    onrestore: () => void;
  } = $props();
  const id = $props.id();
</script>

{#if isSwitchedOff}<p class="note danger">{words.switchedOff}</p>
{:else if state !== "active"}
  <div class="note danger line">
    <p class="grow" {id}>{words.botStates[state] ?? state}</p>
    <button class="button small" type="button" aria-label="{words.restore}: {name}" aria-describedby={id} onclick={onrestore}>
      {words.restore}
    </button>
  </div>
{/if}
