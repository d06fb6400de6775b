<script lang="ts">
  import { onMount, untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { router, type ProviderRoute } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import StorageNote from "../parts/StorageNote.svelte";
  import { words } from "../texts/signin.js";
  import { providerReason } from "./reasons.js";
  import { signIn, takeReturn } from "./ways.js";

  /** The page to which a provider sends the user back. */
  let { route }: { route: ProviderRoute } = $props();
  const returned = untrack(() => takeReturn(route));
  const next = returned?.next ?? "#/";
  const isCancelled = untrack(() => new URLSearchParams(route.response).get("error") === "access_denied");
  const attempt = new Attempt(() => router.replace(next));
  const hasFailed = $derived(!returned || !!attempt.failure);

  // The authorization code leaves the history. The router is not told, so this page stays.
  history.replaceState(null, "", next);

  onMount(() => {
    // Another tab may have signed in meanwhile.
    if (returned) void attempt.run(async () => chat.phase === "ready" || chat.enter(() => signIn.withProvider(returned.response)));
  });
</script>

<Entrance title={hasFailed ? words.signInFailed : words.signingIn}>
  {#if hasFailed}
    {#if !returned}<p class="note danger" role="alert">{words.foreignResponse}</p><StorageNote />
    {:else}<Failure error={attempt.failure} why={isCancelled ? () => words.providerCancelled : providerReason} />{/if}
    <button class="button primary" type="button" onclick={() => router.replace(next)} {@attach (button) => button.focus()}>{chat.phase === "ready" ? t.backToYourRooms : t.backToSignIn}</button>
  {:else}<p class="soft" role="status">{t.moment}</p>{/if}
</Entrance>

<style>
  .soft { text-align: center; }
</style>
