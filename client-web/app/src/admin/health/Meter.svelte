<script lang="ts">
  /** Illustrates a number that stands beside it. `share`: 0 to 1. */
  let { share }: { share: number } = $props();
</script>

<svg aria-hidden="true"><rect width="{Math.min(100, share * 100 || 0)}%" height="100%" /></svg>

<style>
  svg {
    display: block;
    width: 100%;
    height: 4px;
    margin-top: var(--s1);
    border-radius: 2px;
    background: var(--press);
    fill: var(--accent);
  }
</style>
