<script lang="ts">
  import { encryptionTexts as words } from "../texts/encryption.js";
</script>

<section class="field" aria-label={words.goodToKnow}>
  <h3>{words.goodToKnow}</h3>
  <ul>
    {#each words.essentials as essential (essential)}<li>{essential}</li>{/each}
  </ul>
  <details>
    <summary>{words.moreDetails}</summary>
    <ul>
      {#each [...words.caveats, ...Object.values(words.limits)] as detail (detail)}<li>{detail}</li>{/each}
    </ul>
  </details>
</section>

<style>
  ul {
    padding-inline-start: var(--s4);
    list-style: disc;
    color: var(--soft);
    font-size: var(--text-m);
  }
  summary {
    width: fit-content;
    padding-block: var(--s1);
    color: var(--accent);
    font-size: var(--text-m);
    cursor: pointer;
  }
</style>
