<script lang="ts" module>
  /** What the components of all pages show of encryption. */
  import type { Device, ListedRoom } from "@rookery/sdk";
  import type { MessageVersion } from "@rookery/sdk/encryption";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { encryptionTexts as words } from "../texts/encryption.js";
  import CodeReminder from "./CodeReminder.svelte";
  import EncryptDialog from "./EncryptDialog.svelte";
  import { keys } from "./keys.svelte.js";
  import KeySettings from "./KeySettings.svelte";
  import Revealed from "./Revealed.svelte";
  import RoomNotices from "./RoomNotices.svelte";
  import type { DeviceSearch } from "./search/devicesearch.svelte.js";
  import SearchPlaces from "./search/SearchPlaces.svelte";

  export { codeReminder, deviceMark, headerLock, integrationsNote, keySettings, listMark, revealed, roomNotices, searchPlaces };
</script>

{#snippet listMark(room: ListedRoom)}
  {#if room.encrypted}<span class="mark" title={words.encrypted}>
      <Icon name="lock" size={13} /><span class="unseen">{words.encrypted}</span>
    </span>{/if}
{/snippet}

{#snippet headerLock(room: ListedRoom)}
  {#if room.encrypted}<button class="link lock" type="button" title={words.whoHasKeys} onclick={() => (keys.detailed = room.id)}>
      <span><Icon name="lock" size={13} /></span><span>{words.encrypted}</span>
    </button>{/if}
{/snippet}

{#snippet roomNotices(room: ListedRoom)}
  {#if room.encrypted}<RoomNotices {room} />{/if}
  {#if keys.offered === room.id}<EncryptDialog {room} onclose={() => (keys.offered = null)} />{/if}
{/snippet}

{#snippet codeReminder()}<CodeReminder />{/snippet}

<!-- A locked device knows only about itself. -->
{#snippet deviceMark({ device, current }: Device)}
  {@const { account } = keys}
  {#if account?.state === "ready" && account.devices.includes(device)}<span class="device mark tiny">
      <Icon name="lock" size={13} />{words.deviceReads}
    </span>
  {:else if account && account.state !== "no_keys" && (current || keys.isReady)}<span class="device soft tiny">
      {words.deviceIsLocked}
    </span>{/if}
{/snippet}

{#snippet keySettings()}<KeySettings />{/snippet}

{#snippet searchPlaces(search: DeviceSearch)}<SearchPlaces {search} />{/snippet}

{#snippet revealed(versions: MessageVersion[])}<Revealed {versions} />{/snippet}

{#snippet integrationsNote()}
  <p class="soft tiny">{words.limits.notifications}</p>
  <section class="form part" aria-label={t.integrations}>
    <h3>{t.integrations}</h3>
    <p class="soft tiny">{words.limits.previews} {words.limits.webhooks} {words.limits.commands}</p>
  </section>
{/snippet}

<style>
  .mark {
    color: var(--accent);
  }
  .device {
    display: flex;
    align-items: center;
    gap: var(--s1);
  }
  /* In a narrow header, the whole word wraps to a hidden second line, and only the icon is left. */
  .lock {
    display: inline-flex;
    flex-wrap: wrap;
    column-gap: var(--s1);
    max-width: 100%;
    height: 1.3em;
    overflow: hidden;
    margin-inline-end: var(--s2);
    font-weight: 550;
    vertical-align: top;
    outline-offset: -2px;
  }
  .lock span {
    display: flex;
    align-items: center;
    height: 100%;
  }
</style>
