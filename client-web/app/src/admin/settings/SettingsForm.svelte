<script lang="ts">
  import { untrack } from "svelte";
  import AvatarField from "../../dialogs/AvatarField.svelte";
  import Field from "../../integrations/Field.svelte";
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { chat } from "../../lib/chat.svelte.js";
  import { session } from "../../lib/state/session.svelte.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import Icon from "../../parts/Icon.svelte";
  import Logo from "../../parts/Logo.svelte";
  import { api } from "../api.js";
  import { retentionName, whyRefused } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import RoomsField from "../parts/RoomsField.svelte";
  import type { Settings } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/settings.js";
  import { changesOf, draftOf } from "./changes.js";

  let { settings, onsaved }: { settings: Settings; onsaved: (settings: Settings) => void } = $props();
  /** What the colour field shows while no colour is set. */
  const STANDARD_COLOUR = "#0f6b63";
  const RIGHTS = ["inviters", "room_creators", "bot_creators"] as const;
  const id = $props.id();
  const attempt = new Attempt();
  const providers = new Loaded(api.providers);
  const lacksProvider = $derived(providers.value?.items.length === 0);
  let draft = $state(untrack(() => draftOf(settings)));
  const changes = $derived(changesOf(settings, draft));
  const isChanged = $derived(Object.keys(changes).length > 0);

  function adopt(saved: Settings) {
    onsaved(saved);
    session.setServer(saved);
  }

  async function save() {
    const saved = await api.changeSettings(changes);
    adopt(saved);
    draft = draftOf(saved);
    chat.tell(t.saved);
    // The settings decide whether the user may invite, and whether they need a second factor.
    chat.rookery.auth.profileChanged(await chat.rookery.rest.me());
  }

  async function saveLogo(picture: Blob | null) {
    const { logo: _, ...others } = settings;
    const logo = picture ? (await api.setLogo(picture)).avatar : await api.removeLogo();
    adopt({ ...others, ...(logo && { logo }) });
  }
</script>

{#snippet fixed(key: string)}<p class="help fixed"><Icon name="lock" size={14} /><span>{words.fixed} <code>{key}</code></span></p>{/snippet}

<form onsubmit={attempt.submit(save)}>
  <Group title={words.appearance} help={words.appearanceHelp}>
    <div class="card padded appearance">
      <Field label={words.name} placeholder="Rookery" maxlength={64} dir="auto" bind:value={draft.name} />
      <div class="field">
        <label for="{id}-colour">{t.colour}</label>
        <div class="line">
          <input
            class="input colour"
            id="{id}-colour"
            type="color"
            bind:value={() => draft.colour || STANDARD_COLOUR, (colour) => (draft.colour = colour)}
          />
          <button class="button small" type="button" disabled={!draft.colour} onclick={() => (draft.colour = "")}>
            {words.standardColour}
          </button>
        </div>
      </div>
      <div class="field" role="group" aria-labelledby="{id}-logo">
        <span class="label" id="{id}-logo">{words.logo}</span>
        <div class="line">
          <Logo size={36} />
          {#if settings.files}<AvatarField isSet={!!settings.logo} onsave={saveLogo} />{:else}<small>{words.noLogo}</small>{/if}
        </div>
      </div>
    </div>
  </Group>

  <Group title={words.newcomers}>
    <div class="card padded form">
      <fieldset class="choices" disabled={settings.fixed.includes("registration")}>
        <legend>{words.registration}</legend>
        {#each Object.entries(words.registrations) as [value, { name, help }] (value)}
          <label class="choice">
            <input type="radio" name="{id}-registration" {value} bind:group={draft.registration} /><span>{name}<small>{help}</small></span>
          </label>
        {/each}
        {#if settings.fixed.includes("registration")}{@render fixed("auth.registration")}{/if}
      </fieldset>
      <RoomsField label={words.defaultRooms} help={words.defaultRoomsHelp} bind:rooms={draft.default_rooms} />
      <label class="choice"><input type="checkbox" bind:checked={draft.default_rooms_for_api} />{words.alsoForApi}</label>
    </div>
  </Group>

  <Group title={words.rights}>
    <ul class="card rows">
      {#each RIGHTS as right (right)}
        {@const isFixed = right === "bot_creators" && settings.fixed.includes(right)}
        <li class="wrap">
          <div class="right">
            <label class="title" for="{id}-{right}">{words.who[right]}</label>{#if isFixed}{@render fixed("bots.creators")}{/if}
          </div>
          <select class="input narrow" id="{id}-{right}" disabled={isFixed} bind:value={draft[right]}>
            <option value="everybody">{words.everybody}</option>
            <option value="administrators">{words.administrators}</option>
          </select>
        </li>
      {/each}
    </ul>
  </Group>

  <Group title={words.calls}>
    <div class="card padded form">
      <Field
        label={words.callUrl}
        help={words.callUrlHelp}
        type="url"
        placeholder={"https://meet.example.org/{room}"}
        maxlength={256}
        bind:value={draft.call_url}
      />
    </div>
  </Group>

  <Group title={words.signingIn}>
    <div class="card padded form">
      <fieldset class="choices" aria-describedby="{id}-factor-help">
        <legend>{words.secondFactor}</legend>
        {#each Object.entries(words.secondFactors) as [value, name] (value)}
          <label class="choice"><input type="radio" name="{id}-factor" {value} bind:group={draft.second_factor} />{name}</label>
        {/each}
        <p class="help" id="{id}-factor-help">{words.secondFactorHelp}</p>
      </fieldset>
      <label class="choice">
        <input type="checkbox" disabled={lacksProvider && !settings.require_sso} bind:checked={draft.require_sso} />
        <span>{words.requireSso}<small>{lacksProvider ? words.needsProvider : words.requireSsoHelp}</small></span>
      </label>
    </div>
  </Group>

  <Group title={words.configuration} help={words.configurationHelp}>
    <ul class="card rows">
      <li>
        <div class="grow">
          <p class="title">{common.retention}</p>
          <p class="help">
            {retentionName(settings.retention)}. {Object.values(settings.retention).some(Boolean)
              ? common.retentionStep(settings.retention_step)
              : ""}
          </p>
        </div>
        <code>[retention]</code>
      </li>
      <li>
        <div class="grow">
          <p class="title">{t.email}</p>
          <p class="help">{settings.mail ? words.mailOn : words.mailOff}</p>
        </div>
        <code>[mail]</code>
      </li>
      <li>
        <div class="grow">
          <p class="title">{words.files}</p>
          <p class="help">{settings.files ? words.filesOn : words.filesOff}</p>
        </div>
        <code>[files]</code>
      </li>
    </ul>
  </Group>

  <div class="bar card stack" class:changed={isChanged}>
    <Failure error={attempt.failure} why={whyRefused} />
    <div class="line">
      <p class="grow help" role="status">{isChanged ? words.unsaved : words.allSaved}</p>
      <button class="button" type="button" disabled={!isChanged} onclick={() => ([draft, attempt.failure] = [draftOf(settings), null])}>
        {t.discard}
      </button>
      <button class="button primary" disabled={!isChanged || attempt.busy}>{t.save}</button>
    </div>
  </div>
</form>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s5);
  }
  .form {
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s4);
  }
  .appearance {
    display: flex;
    flex-wrap: wrap;
    align-items: start;
    gap: var(--s4) var(--s6);
  }
  .appearance > :global(:first-child) {
    flex: 1 1 100%;
  }
  .colour {
    width: 56px;
    height: var(--tap);
    padding: 3px;
  }
  .right {
    flex: 1 1 12rem;
  }
  .fixed {
    display: flex;
    align-items: center;
    gap: var(--s2);
  }
  select:disabled {
    opacity: 0.6;
  }
  .bar {
    padding: var(--s3) var(--s4);
    background: var(--raised);
  }
  .changed {
    position: sticky;
    bottom: var(--s4);
    box-shadow: var(--shadow);
  }
</style>
