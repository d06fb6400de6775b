<script lang="ts">
  import { encode } from "uqr";

  let { text, label }: { text: string; label: string } = $props();
  /** Scanners need a margin of four modules. */
  const { size, data } = $derived(encode(text, { border: 4 }));
  const path = $derived(data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : ""))).join(""));
</script>

<!-- Black on white in every theme: some scanners read nothing else. -->
<svg viewBox="0 0 {size} {size}" role="img" aria-label={label} shape-rendering="crispEdges">
  <rect width={size} height={size} fill="#fff" />
  <path d={path} fill="#000" />
</svg>

<style>
  svg {
    justify-self: center;
    width: min(12rem, 100%);
    border-radius: var(--radius);
    forced-color-adjust: none;
  }
</style>
