<script lang="ts">
  import Secret from "../../integrations/Secret.svelte";
  import { isolated } from "../../lib/markup/direction.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { nameOf, roomNameOf } from "../format.js";
  import AdminIcon from "../parts/AdminIcon.svelte";
  import Group from "../parts/Group.svelte";
  import type { Integration, WorkingSecret } from "../resources.js";
  import { words } from "../texts/integrations.js";

  /** What users who have left can still read or write with. It stays mounted without `secrets`, to show the last new URL. */
  let { secrets, onended }: { secrets: WorkingSecret[]; onended: (integration: Integration) => void } = $props();
  let renewed = $state.raw<{ name: string; url: string } | null>(null);
  const id = $props.id();

  const about = ({ integration: { kind, room }, holder }: WorkingSecret) =>
    [words.kinds[kind], room && words.inRoom(roomNameOf(room)), holder && words.heldBy[kind](nameOf(holder))].filter(Boolean).join(" · ");

  function askRenew(hook: Integration) {
    const name = isolated(hook.name);
    admin.ask({
      title: words.askRenew(name),
      effects: [words.renewEffect],
      act: words.renew,
      needsPassword: true,
      async run(password) {
        renewed = { name, url: (await api.renewWebhook(hook.id, password)).url };
        onended(hook);
      },
    });
  }

  function askOff(integration: Integration) {
    const name = isolated(integration.name);
    admin.ask({
      title: words.askOff(name),
      effects: [words.offEffects[integration.kind], words.onlyAdministrators],
      act: words.switchOff,
      isDangerous: true,
      run: () =>
        api
          .switchIntegration(integration.id, true)
          .then(() => onended(integration))
          .then(() => words.isOff(name)),
    });
  }
</script>

{#if secrets.length}
  <Group title={words.workingSecrets} help={words.workingSecretsHelp}>
    <ul class="card rows">
      {#each secrets as secret, at (secret)}
        {@const { integration } = secret}
        <li>
          <span class="emblem"><AdminIcon name={integration.kind} /></span>
          <div class="grow" id="{id}-{at}">
            <p class="title"><bdi>{integration.name}</bdi></p>
            <p class="help">{about(secret)}</p>
          </div>
          {#if integration.kind === "incoming_webhook"}<button
              class="button small"
              type="button"
              aria-describedby="{id}-{at}"
              onclick={() => askRenew(integration)}
            >
              {words.renew}
            </button>
          {:else}<button class="button small danger" type="button" aria-describedby="{id}-{at}" onclick={() => askOff(integration)}>
              {words.switchOff}
            </button>{/if}
        </li>
      {/each}
    </ul>
  </Group>
{/if}
<!-- After the question has closed. -->
{#if renewed && !admin.question}
  <Dialog title={words.newAddressOf(renewed.name)} onclose={() => (renewed = null)} wide>
    <Secret values={[{ label: words.newAddress, value: renewed.url, help: words.newAddressHelp }]} />
    <div class="line end"><button class="button primary" type="button" onclick={() => (renewed = null)}>{t.goOn}</button></div>
  </Dialog>
{/if}
