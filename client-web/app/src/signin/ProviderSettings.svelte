<script lang="ts">
  import type { Provider } from "@rookery/sdk";
  import type { SignInMethods } from "@rookery/sdk/signin";
  import { isolated } from "../lib/markup/direction.js";
  import { reason } from "../lib/errors/reasons.js";
  import { words } from "../texts/signin.js";
  import ChangeDialog, { type Change } from "./ChangeDialog.svelte";
  import MethodRow from "./MethodRow.svelte";
  import { credentials } from "./methods.svelte.js";
  import { codeOf, providerReason } from "./reasons.js";
  import { ProviderVisit } from "./visit.svelte.js";
  import VisitNote from "./VisitNote.svelte";

  /** The providers that the account is linked to, and the others. `onlinked`: the other sessions have expired. */
  let { methods, providers, onlinked }: { methods: SignInMethods; providers: Provider[]; onlinked: () => void } = $props();
  const id = $props.id();
  const unlinked = $derived(providers.filter(({ name }) => !methods.identities.some(({ provider }) => provider === name)));
  const visit = new ProviderVisit();
  let change = $state.raw<Change>();

  function askLink(provider: string, label: string) {
    change = {
      title: words.askLink(label),
      effects: [methods.identities.length ? words.linkAnotherEffect(label) : words.linkEffect(label), words.linkExpires],
      act: words.continueTo(label),
      run: async (password) => (await visit.link(provider, password)) && onlinked(),
      why: providerReason,
    };
  }

  function askUnlink(provider: string, label: string) {
    change = {
      title: words.askUnlink(label),
      effects: [methods.identities.length > 1 ? words.unlinkEffect(label) : words.unlinkLastEffect(label), words.unlinkLoses],
      act: words.unlink,
      isDangerous: true,
      run: (password) => credentials.unlink(provider, password),
      why: (error) => (codeOf(error) === "conflict" ? words.lastWayStays : reason(error)),
    };
  }
</script>

{#if methods.identities.length || unlinked.length}
  <section class="form part" aria-labelledby={id}>
    <h3 {id}>{words.singleSignOn}</h3>
    {#if methods.identities.length}<p class="soft tiny">{words.onlyProviders}</p>{/if}
    <ul>
      {#each methods.identities as { provider, label, account }}
        <MethodRow
          name={label}
          detail={!provider ? words.providerGone : account ? words.linkedAs(isolated(account)) : words.linked}
          act={provider && words.unlink}
          label={words.unlinkNamed(label)}
          isDangerous
          onclick={() => askUnlink(provider!, isolated(label))}
        />
      {/each}
      {#each unlinked as { name, label } (name)}
        <MethodRow
          name={label}
          detail={words.notLinked}
          act={words.link}
          label={words.linkNamed(label)}
          onclick={() => askLink(name, isolated(label))}
        />
      {/each}
    </ul>
  </section>
{/if}
{#if change}<ChangeDialog {change} onclose={() => (change = undefined)}><VisitNote {visit} /></ChangeDialog>{/if}

<style>
  section {
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
  }
</style>
