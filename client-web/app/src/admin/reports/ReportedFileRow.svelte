<script lang="ts">
  import { Refusal, type FileInfo } from "@rookery/sdk";
  import { onDestroy } from "svelte";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { kindOf, sizeName } from "../../lib/files/files.js";
  import { language, t } from "../../lib/settings/language.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import { loadEncryption } from "../../Shell.svelte";
  import { words } from "../texts/reports.js";
  import { whyNotRead } from "./failures.js";

  /** A reported file, which this page decrypts if it is encrypted. `locate` finds its present URL. */
  let { file, locate }: { file: FileInfo; locate: () => Promise<string | undefined> } = $props();
  let decrypted = $state.raw<{ url: string; isPicture: boolean }>();
  let plainUrl = $state<string>();
  let isShown = $state(false);
  const attempt = new Attempt();
  const closing = new AbortController();

  onDestroy(() => {
    closing.abort();
    if (decrypted) URL.revokeObjectURL(decrypted.url);
  });

  async function presentUrl(): Promise<string> {
    const url = await locate();
    if (!url) throw new Refusal("not_found", "the report no longer has this file", 404);
    return url;
  }

  async function decrypt(): Promise<string> {
    if (decrypted) return decrypted.url;
    const [url, { decryptFile }] = await Promise.all([presentUrl(), loadEncryption()]);
    const content = await decryptFile(url, file, { signal: closing.signal });
    closing.signal.throwIfAborted();
    decrypted = { url: URL.createObjectURL(content), isPicture: content.type.startsWith("image/") };
    return decrypted.url;
  }

  const toggle = () =>
    attempt.run(async () => {
      if (file.encrypted) await decrypt();
      else if (!isShown) plainUrl = await presentUrl();
      isShown = !isShown;
    });
  // Browsers ignore the attribute `download` if files have a host name of their own.
  const save = () =>
    attempt.run(async () => {
      const href = file.encrypted ? await decrypt() : `${await presentUrl()}?download`;
      Object.assign(document.createElement("a"), { href, download: file.name }).click();
    });
</script>

<div class="line wrap" role="group" aria-label={file.name} aria-busy={attempt.busy}>
  <span class="name"><bdi>{file.name}</bdi> <span class="help">{sizeName(file.size, language.locale)}</span></span>
  {#if kindOf(file) === "picture"}<button class="button small" type="button" onclick={() => attempt.busy || toggle()}>
      {isShown ? words.hidePicture : words.showPicture}
    </button>{/if}
  <button class="button small" type="button" onclick={() => attempt.busy || save()}>{t.download}</button>
  {#if attempt.busy}<span class="help">{t.moment}</span>{/if}
</div>
{#if isShown && decrypted?.isPicture}<img src={decrypted.url} alt={file.name} />
{:else if isShown && plainUrl}<img src={plainUrl} alt={file.name} onerror={() => (plainUrl = undefined)} />
{:else if isShown}<p class="help">{words.noPicture}</p>{/if}
<Failure error={attempt.failure} why={whyNotRead} />

<style>
  .name {
    overflow-wrap: anywhere;
  }
  img {
    max-width: 100%;
    max-height: 24rem;
    border-radius: var(--radius);
  }
</style>
