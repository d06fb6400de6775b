<script lang="ts">
  import type { Device } from "@rookery/sdk";
  import { Attempt } from "../lib/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { moment, t } from "../lib/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import BlockedPeople from "./BlockedPeople.svelte";
  import ConfirmDialog from "./ConfirmDialog.svelte";
  import EmailSettings from "./EmailSettings.svelte";

  /** What protects the account: devices, keys, e-mail address, password, and who is blocked. */
  const { rest } = chat.rookery;
  let devices = $state.raw<Device[]>([]);
  let oldPassword = $state("");
  let newPassword = $state("");
  let isAsking = $state(false);
  const attempt = new Attempt();

  $effect(() => void attempt.run(list));

  async function list() {
    devices = (await rest.devices()).items;
  }

  const changePassword = attempt.submit(async () => {
    if (chat.encryption && !(await chat.encryption.mayChangePassword())) return;
    await rest.changePassword(oldPassword, newPassword);
    oldPassword = newPassword = "";
    await list();
    attempt.told = t.passwordChanged;
  });

  /** This application names its devices in English. */
  const labelOf = ({ label }: Device): string => label.replace(/^(\w+) on ([\w ]+)$/, (_, browser: string, system: string) => t.browserOn(browser, system)) || t.aDevice;

  const signOutDevice = (device: Device) => attempt.run(async () => {
    await (chat.encryption ?? rest).signOutDevice(device.device);
    await list();
  });
</script>

<section class="form part" aria-labelledby="devices">
  <h3 id="devices">{t.devices}</h3>
  <ul>
    {#each devices as device (device.device)}
      <li class="line">
        <span class="grow"><span class="cut">{labelOf(device)}{device.current ? t.thisOne : ""}</span><span class="soft tiny">{t.lastUsed(moment(device.last_used_at))}</span>{@render chat.encryption?.deviceMark(device)}</span>
        {#if !device.current}<button class="button small danger" type="button" onclick={() => signOutDevice(device)} aria-label={t.signOutDevice(labelOf(device))}>{t.signOut}</button>{/if}
      </li>
    {/each}
  </ul>
  {#if devices.length > 1}<div class="line"><button class="button danger" type="button" onclick={() => (isAsking = true)}>{t.signOutEverywhere}</button></div>{/if}
</section>
{@render chat.encryption?.keySettings()}
<EmailSettings />
<details class="part">
  <summary>{t.changePassword}</summary>
  <form class="form" onsubmit={changePassword}>
    <input class="unseen" type="text" autocomplete="username" value={chat.me?.name} tabindex="-1" aria-hidden="true" readonly />
    <div class="field"><label for="old-password">{t.currentPassword}</label><input class="input" id="old-password" type="password" autocomplete="current-password" required bind:value={oldPassword} /></div>
    <div class="field"><label for="new-password">{t.newPassword}</label><input class="input" id="new-password" type="password" autocomplete="new-password" required minlength="8" maxlength="256" bind:value={newPassword} /></div>
    <div class="line end"><button class="button">{t.change}</button></div>
  </form>
</details>
<p role="status" class="tiny">{attempt.told}</p>
<Failure error={attempt.failure} />
<BlockedPeople />
{#if isAsking}
  <ConfirmDialog title={t.askSignOutEverywhere} text={t.askSignOutEverywhereWhy} act={t.signOut} onclose={() => (isAsking = false)}
    onconfirm={() => { isAsking = false; void attempt.run(() => (chat.encryption ?? rest).signOutEverywhere()); }} />
{/if}

<style>
  li { padding: 0.3rem 0; }
  li .soft { display: block; }
  p:empty { display: none; }
  summary { font-weight: 650; cursor: pointer; }
  details form { margin-top: 0.8rem; }
</style>
