<script lang="ts">
  import type { Device, PresenceStatus } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { Attempt } from "../lib/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { moment, t } from "../lib/language.svelte.js";
  import { presence } from "../lib/presence.js";
  import Avatar from "../parts/Avatar.svelte";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import AvatarField from "./AvatarField.svelte";
  import ConfirmDialog from "./ConfirmDialog.svelte";
  import EmailSettings from "./EmailSettings.svelte";
  import NotificationPreferences from "./NotificationPreferences.svelte";
  import OwnBots from "./OwnBots.svelte";
  import Preferences from "./Preferences.svelte";
  import StatusForm from "./StatusForm.svelte";

  let { onclose }: { onclose: () => void } = $props();
  const { rest, auth } = chat.rookery;
  let name = $state(untrack(() => chat.me?.display_name ?? ""));
  let colour = $state(untrack(() => chat.me?.colour ?? "#336699"));
  let devices = $state.raw<Device[]>([]);
  let oldPassword = $state("");
  let newPassword = $state("");
  let isAsking = $state(false);
  const attempt = new Attempt();

  $effect(() => void attempt.run(list));

  async function list() {
    devices = (await rest.devices()).items;
  }

  const save = attempt.submit(async () => {
    auth.profileChanged(await rest.changeMe({ display_name: name.trim(), colour }));
    attempt.told = t.saved;
  });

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

<Dialog title={t.profile} {onclose} wide>
  <StatusForm />
  <form class="form part" onsubmit={save}>
    <div class="line">
      <Avatar {name} {colour} avatar={chat.me?.avatar} size="large" />
      <div class="grow">
        <p class="soft">@{chat.me?.name}</p>
        {#if chat.me?.email}<p class="soft tiny">{chat.me.email}</p>{/if}
        <AvatarField isSet={!!chat.me?.avatar} onsave={(picture) => chat.rookery.setAvatar(picture)} />
      </div>
    </div>
    <div class="pair">
      <div class="field grow"><label for="display-name">{t.displayName}</label><input class="input" id="display-name" bind:value={name} required maxlength="64" autocomplete="nickname" /></div>
      <div class="field"><label for="colour">{t.colour}</label><input class="input colour" id="colour" type="color" bind:value={colour} /></div>
    </div>
    <div class="pair">
      <div class="field grow">
        <label for="status">{t.statusLabel}</label>
        <select class="input" id="status" value={chat.status} onchange={(event) => presence.choose(event.currentTarget.value as PresenceStatus)}>
          {#each Object.entries(t.statusChoices) as [status, label] (status)}<option value={status}>{label}</option>{/each}
        </select>
      </div>
      <button class="button primary low" disabled={!name.trim()}>{t.save}</button>
    </div>
  </form>
  <p role="status" class="tiny">{attempt.told}</p>
  <Failure error={attempt.failure} />
  <Preferences />
  <NotificationPreferences />
  <section class="form part" aria-labelledby="devices">
    <h3 id="devices">{t.devices}</h3>
    <ul>
      {#each devices as device (device.device)}
        <li class="line">
          <span class="grow"><span class="cut">{labelOf(device)}{device.current ? t.thisOne : ""}</span><span class="soft tiny">{t.lastUsed(moment(device.last_used_at))}</span></span>
          {#if !device.current}<button class="button small danger" type="button" onclick={() => signOutDevice(device)} aria-label={t.signOutDevice(labelOf(device))}>{t.signOut}</button>{/if}
        </li>
      {/each}
    </ul>
    <div class="line">
      <button class="button" type="button" onclick={() => attempt.run(() => chat.signOut())}>{t.signOut}</button>
      {#if devices.length > 1}<button class="button danger" type="button" onclick={() => (isAsking = true)}>{t.signOutEverywhere}</button>{/if}
    </div>
  </section>
  {@render chat.encryption?.keySettings()}
  <OwnBots />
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
</Dialog>
{#if isAsking}
  <ConfirmDialog title={t.askSignOutEverywhere} text={t.askSignOutEverywhereWhy} act={t.signOut} onclose={() => (isAsking = false)}
    onconfirm={() => { isAsking = false; void attempt.run(() => (chat.encryption ?? rest).signOutEverywhere()); }} />
{/if}

<style>
  .pair { display: flex; gap: 0.75rem; align-items: flex-end; }
  .colour { width: 64px; padding: 4px; }
  .low { flex: none; min-width: 96px; }
  li { padding: 0.3rem 0; }
  li .soft { display: block; }
  p:empty { display: none; }
  summary { font-weight: 650; cursor: pointer; }
  details form { margin-top: 0.8rem; }
</style>
