<script lang="ts">
  import { encryptionTexts as words } from "../texts/encryption.js";
</script>

<section class="field" aria-label={words.whatWontWork}>
  <h3>{words.whatWontWork}</h3>
  <ul>{#each Object.values(words.limits) as limit (limit)}<li>{limit}</li>{/each}</ul>
</section>
<section class="field" aria-label={words.goodToKnow}>
  <h3>{words.goodToKnow}</h3>
  <ul>{#each words.caveats as caveat (caveat)}<li>{caveat}</li>{/each}</ul>
</section>

<style>
  ul { padding-inline-start: var(--s4); list-style: disc; color: var(--soft); font-size: var(--text-m); }
</style>
