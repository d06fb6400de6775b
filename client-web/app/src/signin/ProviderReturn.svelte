<script lang="ts">
  import type { Provider, Refusal } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { session } from "../lib/state/session.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { router, type ProviderRoute } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import StorageNote from "../parts/StorageNote.svelte";
  import { words } from "../texts/signin.js";
  import { beginningOf } from "./departure.js";
  import { linking } from "./linking.svelte.js";
  import { providerReason } from "./reasons.js";
  import { arriveAt, completeSignIn, goToProvider, takeDeparture, type Departure } from "./ways.js";

  /** The page to which a provider sends the user back. It also begins the sign-ins of users who came through another host name. */
  let { route }: { route: ProviderRoute } = $props();
  const { provider, response } = untrack(() => route);
  const departure = untrack(() => takeDeparture(route));
  const wanted = departure?.next ?? beginningOf(response);
  const next = wanted ?? "#/";
  const isCancelled = new URLSearchParams(response).get("error") === "access_denied";
  const attempt = new Attempt();
  const hasFailed = $derived(!wanted || !!attempt.failure);
  /** Set if an account already has the user's e-mail address. */
  let unlinked = $state.raw<Provider>();

  // The authorization code leaves the history. The router is not told, so this page stays.
  history.replaceState(null, "", next);

  async function complete(begun: Departure) {
    try {
      await completeSignIn(route, begun);
      arriveAt(next);
    } catch (error) {
      const { nextStep } = error as Refusal;
      if (nextStep === "reauthenticate" && !begun.reauthenticate) return goToProvider(provider, { reauthenticate: true });
      if (nextStep !== "link_account") throw error;
      unlinked = (await session.accountOptions()).sign_in.providers.find(({ name }) => name === provider);
      if (!unlinked) throw error;
    }
  }

  function signInAsBefore() {
    linking.setProvider(unlinked!);
    router.replace(next);
  }

  onMount(() => {
    if (!wanted) return;
    // Another tab may have signed in meanwhile.
    if (chat.phase === "ready") router.replace(next);
    else void attempt.run(() => (departure ? complete(departure) : goToProvider(provider)));
  });
</script>

<!-- Back from the provider may restore this page while it waits. -->
<svelte:window onpageshow={({ persisted }) => persisted && router.replace(next)} />

<Entrance title={unlinked ? words.hasAccount : hasFailed ? words.signInFailed : words.signingIn}>
  {#if unlinked}
    <p class="note" role="alert">{words.hasAccountHelp(isolated(unlinked.label))}</p>
    <button class="button primary" type="button" onclick={signInAsBefore} {@attach (button) => button.focus()}>
      {words.signInAsBefore}
    </button>
  {:else if hasFailed}
    {#if !wanted}<p class="note danger" role="alert">{words.foreignResponse}</p>
      <StorageNote />
    {:else}<Failure error={attempt.failure} why={isCancelled ? () => words.providerCancelled : providerReason} />{/if}
    <button class="button primary" type="button" onclick={() => router.replace(next)} {@attach (button) => button.focus()}>
      {chat.phase === "ready" ? t.backToYourRooms : t.backToSignIn}
    </button>
  {:else}<p class="soft" role="status">{t.moment}</p>{/if}
</Entrance>

<style>
  .soft {
    text-align: center;
  }
</style>
