<script lang="ts">
  import type { FactorSetup } from "@rookery/sdk/signin";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import AddFactor, { type Kind } from "./AddFactor.svelte";
  import Confirmation from "./Confirmation.svelte";
  import { credentials } from "./methods.svelte.js";
  import { Proof } from "./proof.svelte.js";

  /** `AddFactor` for a signed-in user, who may have to confirm first. */
  let {
    kinds,
    onadding,
    onadded,
    ondone,
  }: {
    kinds: Kind[];
    onadding?: (request: Promise<unknown>) => void;
    onadded: () => void;
    ondone: () => void;
  } = $props();
  let setup = $state.raw<FactorSetup>();
  const attempt = new Attempt();
  const proof = new Proof("if refused");

  function begin() {
    setup = undefined;
    return proof.run(async (password) => (setup = await credentials.setUpFactor(password)));
  }
  onMount(() => void attempt.run(begin));
</script>

{#if setup}<AddFactor {setup} {kinds} {onadding} {onadded} {ondone} onexpired={() => attempt.run(begin)} />
{:else if proof.isAsked || attempt.failure}
  <form class="form" onsubmit={attempt.submit(begin)}>
    <Confirmation {proof} />
    <Failure error={attempt.failure} />
    <button class="button primary" disabled={attempt.busy}>{proof.isAsked ? t.goOn : t.tryAgain}</button>
  </form>
{:else}<p class="soft" role="status">{t.moment}</p>{/if}
