<script lang="ts">
  import { shareReceipts, sharesReceipts } from "../lib/messages/receipts.svelte.js";
  import { deliveryTexts as words } from "../texts/delivery.js";

  const id = $props.id();
</script>

<section class="form part" aria-labelledby={id}>
  <h3 {id}>{words.receipts}</h3>
  <div>
    <label class="line">
      <input
        type="checkbox"
        aria-describedby="{id}-help"
        checked={sharesReceipts()}
        onchange={(event) => shareReceipts(event.currentTarget.checked)}
      />{words.shareReceipts}
    </label>
    <p class="soft tiny" id="{id}-help">{words.receiptsHelp}</p>
  </div>
</section>
