<script lang="ts">
  import type { ProviderCheck } from "@rookery/sdk/signin";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { chat } from "../../lib/chat.svelte.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import Icon from "../../parts/Icon.svelte";
  import { providerReason } from "../../signin/reasons.js";
  import { ProviderVisit } from "../../signin/visit.svelte.js";
  import VisitNote from "../../signin/VisitNote.svelte";
  import { api } from "../api.js";
  import Group from "../parts/Group.svelte";
  import type { ConfiguredProvider } from "../resources.js";
  import { words } from "../texts/sso.js";

  /** A provider with the URIs that have to be registered there, and the tests of its configuration. */
  let { provider }: { provider: ConfiguredProvider } = $props();
  const TAGS = { ok: "accent", warning: "warn", error: "danger" };
  const uris = $derived([
    [words.issuer, provider.issuer],
    [words.redirectUri, provider.redirect_uri],
    [words.logoutUri, provider.logout_uri],
  ] as const);
  const attempt = new Attempt();
  const visit = new ProviderVisit();
  let checks = $state.raw<ProviderCheck[]>([]);

  const show = (request: () => Promise<ProviderCheck[] | null>) =>
    attempt.run(async () => {
      checks = [];
      checks = (await request()) ?? [];
    });
</script>

<Group title={provider.label}>
  {#snippet actions()}<code>[sso.{provider.name}]</code>{/snippet}
  <ul class="card rows">
    {#each uris as [name, uri] (name)}
      <li>
        <div class="grow">
          <p class="title">{name}</p>
          <p class="help" dir="ltr">{uri}</p>
        </div>
        <button class="icon-button" type="button" aria-label={words.copyNamed(name)} onclick={() => chat.copy(uri)}>
          <Icon name="copy" size={16} />
        </button>
      </li>
    {/each}
    <li class="wrap">
      <p class="help about">{words.testHelp}</p>
      <button
        class="button"
        type="button"
        disabled={attempt.busy}
        onclick={() => show(async () => (await api.testProvider(provider.name)).checks)}
      >
        {words.test}
      </button>
      <button class="button" type="button" disabled={attempt.busy} onclick={() => show(() => visit.run(provider.name, "test"))}>
        {words.trial}
      </button>
    </li>
  </ul>
  <VisitNote {visit} />
  <Failure error={attempt.failure} why={providerReason} />
  <div aria-live="polite">
    {#if checks.length}
      <ul class="card rows" aria-label={words.results}>
        {#each checks as { name, outcome, detail }}
          <li>
            <div class="grow">
              <p class="title">{words.checks[name] ?? name}</p>
              <p class="help" lang="en">{detail}</p>
            </div>
            <span class="tag {TAGS[outcome]}">{words.outcomes[outcome]}</span>
          </li>
        {/each}
      </ul>
    {:else if attempt.busy && !visit.url}<p class="card empty">{t.moment}</p>{/if}
  </div>
</Group>

<style>
  .about {
    flex: 1 1 16rem;
  }
</style>
