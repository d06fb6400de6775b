<script lang="ts">
  import { reason } from "../lib/errors/reasons.js";

  /** Says why something has failed, if it has. `why` finds the words. */
  let { error, why = reason }: { error: unknown; why?: (error: unknown) => string } = $props();
</script>

{#if error}<p class="note danger" role="alert">{why(error)}</p>{/if}
