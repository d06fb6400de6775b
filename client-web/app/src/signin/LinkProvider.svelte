<script lang="ts">
  import type { Provider } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import Confirmation from "./Confirmation.svelte";
  import { linking } from "./linking.svelte.js";
  import { own } from "./methods.svelte.js";
  import { Proof } from "./proof.svelte.js";
  import { providerReason } from "./reasons.js";
  import { ProviderVisit } from "./visit.svelte.js";
  import VisitNote from "./VisitNote.svelte";
  import { arriveAt, invitationIn } from "./ways.js";

  /** The page for a user who has tried this provider, and has then signed in to their existing account. */
  let { provider }: { provider: Provider } = $props();
  const label = $derived(isolated(provider.label));
  const attempt = new Attempt();
  const proof = new Proof("if refused");
  const visit = new ProviderVisit();
  onMount(() => void own.load());

  const submit = attempt.submit(() =>
    proof.run(async (password) => {
      if (!(await visit.link(provider.name, password, invitationIn(location.hash)))) return;
      chat.tell(words.nowLinked(label));
      arriveAt(location.hash || "#/");
      linking.setProvider(null);
    }),
  );
</script>

<Entrance title={words.askLink(label)} lead={words.signedInAs(chat.me?.name ?? "")} waiting={!own.isLoaded}>
  <form class="form" onsubmit={submit}>
    <p class="soft">{own.methods?.identities.length ? words.linkAnotherEffect(label) : words.linkEffect(label)} {words.linkExpires}</p>
    <Confirmation {proof} />
    <VisitNote {visit} />
    <Failure error={attempt.failure} why={providerReason} />
    <button class="button primary" disabled={attempt.busy}>{words.continueTo(label)}</button>
    <button class="link" type="button" onclick={() => linking.setProvider(null)}>{t.notNow}</button>
  </form>
</Entrance>

<style>
  .button {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .link {
    font-size: var(--text-m);
  }
</style>
