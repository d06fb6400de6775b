<script lang="ts">
  import type { Device } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { loadSignIn } from "../lib/page/shell.js";
  import Failure from "../parts/Failure.svelte";
  import BlockedPeople from "./BlockedPeople.svelte";
  import ConfirmDialog from "./ConfirmDialog.svelte";
  import OwnData from "./OwnData.svelte";

  /** What protects the account: devices, keys, the ways to sign in, and who is blocked. */
  const { rest } = chat.rookery;
  let devices = $state.raw<Device[]>([]);
  let isAsking = $state(false);
  const attempt = new Attempt();

  $effect(() => void attempt.run(list));

  async function list() {
    devices = (await rest.devices()).items;
  }

  /** This application names its devices in English. */
  const labelOf = ({ label }: Device): string =>
    label.replace(/^(\w+) on ([\w ]+)$/, (_, browser: string, system: string) => t.browserOn(browser, system)) || t.aDevice;

  const signOutDevice = (device: Device) =>
    attempt.run(async () => {
      await (chat.encryption ?? rest).signOutDevice(device.device);
      await list();
    });
</script>

<section class="form part" aria-labelledby="devices">
  <h3 id="devices">{t.devices}</h3>
  <ul>
    {#each devices as device (device.device)}
      <li class="line">
        <span class="grow">
          <span class="cut">{labelOf(device)}{device.current ? t.thisOne : device.expired ? t.sessionExpired : ""}</span><span
            class="soft tiny"
          >
            {t.lastUsed(moment(device.last_used_at))}
          </span>{@render chat.encryption?.deviceMark(device)}
        </span>
        {#if !device.current}<button
            class="button small danger"
            type="button"
            onclick={() => signOutDevice(device)}
            aria-label={t.signOutDevice(labelOf(device))}
          >
            {t.signOut}
          </button>{/if}
      </li>
    {/each}
  </ul>
  {#if devices.length > 1}<div class="line">
      <button class="button danger" type="button" onclick={() => (isAsking = true)}>{t.signOutEverywhere}</button>
    </div>{/if}
  <Failure error={attempt.failure} />
</section>
{@render chat.encryption?.keySettings()}
{#await loadSignIn() then { SignInSettings }}<SignInSettings onsessionsended={() => attempt.run(list)} />
{:catch error}<Failure {error} why={() => t.reasons["unreachable"]!} />{/await}
<BlockedPeople />
<OwnData />
{#if isAsking}
  <ConfirmDialog
    title={t.askSignOutEverywhere}
    text={t.askSignOutEverywhereWhy}
    act={t.signOut}
    onclose={() => (isAsking = false)}
    onconfirm={() => {
      isAsking = false;
      void attempt.run(() => (chat.encryption ?? rest).signOutEverywhere());
    }}
  />
{/if}

<style>
  li {
    padding: 0.3rem 0;
  }
  li .soft {
    display: block;
  }
</style>
