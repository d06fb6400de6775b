<script lang="ts">
  /** A number in the list. `label`: what it counts, for screen readers. */
  let { count, label, isForMe, sign = "" }: { count: number; label: string; isForMe: boolean; sign?: string } = $props();
</script>

<span class="count" class:for-me={isForMe}>{sign}{count > 99 ? "99+" : count}<span class="unseen">{label}</span></span>

<style>
  .count {
    flex: none;
    min-width: 1.25rem;
    font-size: 0.6875rem;
    font-weight: 650;
    line-height: 1.25rem;
    text-align: center;
  }
  .for-me {
    padding: 0 0.375rem;
    border-radius: 0.625rem;
    background: var(--accent);
    color: var(--accent-ink);
  }
</style>
