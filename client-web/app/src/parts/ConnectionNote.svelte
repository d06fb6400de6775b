<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { session } from "../lib/state/session.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { steadyNow } from "../lib/time/steady.js";

  /** Shorter interruptions are not shown. */
  const GRACE_MS = 1_200;
  let lost = $state(false);
  let now = $state(steadyNow());
  const wait = $derived(Math.max(0, Math.ceil(((chat.link.retryAt ?? 0) - now) / 1000)));

  $effect(() => {
    if (chat.looksConnected) {
      lost = false;
      return;
    }
    const grace = setTimeout(() => (lost = true), GRACE_MS);
    return () => clearTimeout(grace);
  });
  $effect(() => {
    if (!lost || chat.link.retryAt === undefined) return;
    now = steadyNow();
    const second = setInterval(() => (now = steadyNow()), 500);
    return () => clearInterval(second);
  });
</script>

<div role="status" aria-live="polite" data-connection={chat.link.state}>
  {#if lost}
    <div class="lost">
      <span class="grow">
        {#if chat.link.state === "stopped"}{t.disconnected(chat.link.reason ?? "")}
        {:else if chat.link.state === "waiting" && wait > 1}{t.offline} <span aria-hidden="true">{wait}&nbsp;s</span>
        {:else}{t.connecting}{/if}
      </span>
      {#if chat.link.state !== "connecting"}<button type="button" class="button small" onclick={() => session.again()}>
          {t.tryNow}
        </button>{/if}
    </div>
  {/if}
</div>

<style>
  .lost {
    display: flex;
    align-items: center;
    gap: var(--s2);
    margin: 0 var(--s2) var(--s2);
    padding: var(--s1) var(--s1) var(--s1) var(--s3);
    min-height: 40px;
    border-radius: var(--radius);
    background: var(--warn-wash);
    color: var(--warn);
    font-size: var(--text-m);
  }
  @media (max-width: 45em) {
    .lost {
      margin: var(--s2);
    }
  }
</style>
