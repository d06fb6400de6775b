<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import type { Unfinished } from "@rookery/sdk/streamed";
  import { chat } from "../lib/chat.svelte.js";
  import { messageTexts as words } from "../texts/messages.js";

  /** The row below a streamed message: its status and the button that stops it, and later the `note` on how it has ended. */
  let { room, unfinished, note }: { room: Id; unfinished: Unfinished | undefined; note: string } = $props();
</script>

<div class="stream soft" class:vacant={!unfinished && !note}>
  {#if unfinished}
    {@const { id, from, status, canStop } = unfinished}
    <!-- First, so that a changing status does not move it. -->
    {#if canStop}<button
        class="button small"
        type="button"
        aria-label={words.stopAnswerOf(chat.name(from))}
        onclick={() => chat.streams.stop(room, id).catch(chat.tellError)}
      >
        {words.stop}
      </button>{/if}
    <span class="pulse"></span>
    <span class="status" dir="auto">{status || words.writing}</span>
  {:else if note}<span class="tiny">{note}</span>{/if}
</div>

<style>
  .stream {
    --height: 1.75rem;
    display: flex;
    align-items: center;
    gap: var(--s2);
    max-width: var(--measure);
    min-height: var(--height);
    margin-top: var(--s1);
    font-size: var(--text-m);
    -webkit-user-select: none;
    user-select: none;
  }
  /* The empty row keeps the text in its place, until the next message moves the list anyway. */
  :global(article:not(:last-child)) .vacant {
    display: none;
  }
  .stream .button {
    flex: none;
    height: var(--height);
    min-height: 0;
    color: var(--ink);
  }
  .button::before {
    content: "";
    border: 5px solid;
    border-radius: 2px;
  }
  .status {
    min-width: 0;
    overflow-wrap: anywhere;
  }
  .pulse {
    flex: none;
    border: 4px solid var(--accent);
    border-radius: 50%;
  }
  @media (prefers-reduced-motion: no-preference) {
    .pulse {
      animation: pulse 900ms ease-in-out infinite alternate;
    }
  }
  @keyframes pulse {
    to {
      opacity: 0.25;
    }
  }
  @media (pointer: coarse) {
    .stream {
      --height: 2.25rem;
    }
  }
</style>
