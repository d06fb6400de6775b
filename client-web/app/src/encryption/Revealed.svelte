<script lang="ts">
  import { filesOf, textOf } from "@rookery/sdk";
  import type { MessageVersion } from "@rookery/sdk/encryption";
  import { cardsOf } from "../lib/messages/cards.js";
  import { sizeName } from "../lib/files/files.js";
  import { language, moment } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";

  /** What a report of an encrypted message reveals. Texts keep their markup, which could hide something, such as the URL of a link. */
  let { versions }: { versions: MessageVersion[] } = $props();
  const revealsFiles = $derived(versions.some((version) => version.key && filesOf(version).length));
</script>

<section class="field" aria-label={words.reveals}>
  <h3>{words.reveals}</h3>
  {#if versions.length}
    <!-- A long list scrolls, so the keyboard must reach it. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <ol tabindex="0">
      {#each versions as version, at (version.seq)}
        <li class="note">
          <p class="soft tiny">
            {[versions.length > 1 && words.version(at + 1), moment(version.at), !version.key && words.wasNotEncrypted]
              .filter(Boolean)
              .join(" · ")}
          </p>
          <p class="text">{textOf(version)}</p>
          {#if cardsOf(version.body).length}<p class="soft">{words.withCards}</p>{/if}
          {#each filesOf(version) as { name, size }}
            <p class="line">
              <Icon name="attach" size={14} /><span class="grow">
                <bdi>{name}</bdi> <span class="soft tiny">{sizeName(size, language.locale)}</span>
              </span>
            </p>
          {/each}
        </li>
      {/each}
    </ol>
  {/if}
  <small>
    {versions.length ? words.revealsOnlyThis : words.revealsNothing}
    {revealsFiles ? words.revealsFiles : ""}
    {words.reasonIsReadable}
  </small>
</section>

<style>
  ol {
    display: grid;
    gap: var(--s1);
    max-height: 35dvh;
    margin: 0;
    padding: 0;
    overflow-y: auto;
    list-style: none;
  }
  li {
    overflow-wrap: anywhere;
  }
  .text {
    color: var(--ink);
    white-space: pre-wrap;
    unicode-bidi: plaintext;
  }
</style>
