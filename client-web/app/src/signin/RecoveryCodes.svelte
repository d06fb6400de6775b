<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";

  /** Shows new recovery codes, which the server never tells again. */
  let { codes, ondone }: { codes: string[]; ondone: () => void } = $props();
  const attempt = new Attempt();
  const text = $derived(`${words.codesFor(chat.serverName, location.host)}\n\n${codes.join("\n")}\n`);

  const copy = () =>
    attempt.run(async () => {
      await navigator.clipboard.writeText(text);
      attempt.told = t.copied;
    });
</script>

<!-- Escape would close the dialog, and the codes would be lost. -->
<svelte:window
  onkeydown={(event) => {
    if (event.key === "Escape") event.preventDefault();
  }}
/>

<div class="form">
  <h2 tabindex="-1" {@attach (heading) => heading.focus()}>{words.saveCodes}</h2>
  <p class="soft">{words.codesHelp}</p>
  <ul class="note" aria-label={words.recoveryCodes} translate="no" dir="ltr">
    {#each codes as code (code)}<li>{code}</li>{/each}
  </ul>
  <Failure error={attempt.failure} why={() => words.copyByHand} />
  <div class="line">
    <button class="button" type="button" onclick={copy}>{t.copy}</button>
    <a class="button" href="data:text/plain;charset=utf-8,{encodeURIComponent(text)}" download="{location.hostname}-sign-in-codes.txt">
      {words.download}
    </a>
    <p class="tiny" role="status">{attempt.told}</p>
  </div>
  <button class="button primary" type="button" onclick={ondone}>{words.codesSaved}</button>
</div>

<style>
  h2 {
    font-size: var(--text-l);
  }
  h2:focus {
    outline: none;
  }
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(8.5rem, 1fr));
    gap: var(--s1) var(--s3);
    padding: var(--s3);
    font-family: var(--mono);
    text-align: center;
    user-select: all;
  }
  .line {
    flex-wrap: wrap;
  }
</style>
