<script lang="ts">
  import type { RegistrationPolicy } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { paintAccent } from "../lib/settings/accent.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { painted } from "../lib/people/colour.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { fieldsOf, pictureReason, reason } from "../lib/errors/reasons.js";
  import Failure from "../parts/Failure.svelte";
  import Icon from "../parts/Icon.svelte";
  import { setupTexts as words } from "../texts/setup.js";
  import { changeLogo, changeSettings, type ServerSettings } from "./settings.js";

  /** The server's name and look, and who may register. */
  let { settings, onsaved }: { settings: ServerSettings; onsaved: (settings: ServerSettings) => Promise<void> } = $props();

  /** The accent of `app.css`, which a server without a colour has. */
  const DEFAULT_COLOUR = "#0f6b63";
  const before = untrack(() => settings);
  const isFixed = before.fixed.includes("registration");
  let name = $state(before.name ?? "");
  let colour = $state(before.colour ?? "");
  // A new server on loopback is open, but most teams don't want strangers.
  let registration = $state<RegistrationPolicy>(
    !isFixed && !before.name && before.registration === "open" ? "invited" : before.registration,
  );
  const isOwnColour = $derived(!(colour in words.colours));
  let chooser = $state<HTMLInputElement>();
  const attempt = new Attempt();
  const upload = new Attempt();

  // The page shows the colour before it is saved.
  $effect(() => {
    paintAccent(colour);
    return () => paintAccent(chat.server.colour);
  });

  function chooseLogo({ currentTarget }: { currentTarget: HTMLInputElement }) {
    const file = currentTarget.files?.[0];
    currentTarget.value = "";
    if (file) void upload.run(() => changeLogo(file));
  }

  const submit = attempt.submit(async () =>
    onsaved(await changeSettings({ name: name.trim(), colour, ...(!isFixed && { registration }) })),
  );
  const why = (error: unknown): string => fieldsOf(error)[0]?.message ?? reason(error);
</script>

<form class="form" onsubmit={submit}>
  <div class="field">
    <label for="server-name">{words.serverName}</label>
    <!-- svelte-ignore a11y_autofocus -->
    <input
      class="input"
      id="server-name"
      bind:value={name}
      required
      pattern=".*\S.*"
      maxlength="64"
      placeholder={words.serverNameExample}
      autocomplete="organization"
      dir="auto"
      autofocus
    />
  </div>
  <div class="look">
    <fieldset>
      <legend>{words.colour} <span class="soft">{t.optional}</span></legend>
      <div class="swatches">
        {#each Object.entries(words.colours) as [value, label] (value)}
          <input
            class="swatch"
            type="radio"
            name="colour"
            {value}
            bind:group={colour}
            aria-label={label}
            title={label}
            {@attach painted(value || DEFAULT_COLOUR)}
          />
        {/each}
        <span class="swatch own" class:chosen={isOwnColour} {@attach isOwnColour && painted(colour)}>
          <Icon name="edit" size={14} />
          <input
            type="color"
            aria-label={words.ownColour}
            title={words.ownColour}
            bind:value={() => colour || DEFAULT_COLOUR, (value) => (colour = value)}
          />
        </span>
      </div>
    </fieldset>
    {#if settings.files}
      <fieldset>
        <legend>{words.logo} <span class="soft">{t.optional}</span></legend>
        <input type="file" accept="image/png,image/jpeg,image/gif,image/webp" hidden bind:this={chooser} onchange={chooseLogo} />
        {#if chat.server.logo}<button
            class="button small"
            type="button"
            disabled={upload.busy}
            onclick={() => upload.run(() => changeLogo(null))}
          >
            {words.removeLogo}
          </button>
        {:else}<button class="button small" type="button" disabled={upload.busy} onclick={() => chooser?.click()}>
            <Icon name="picture" size={15} />{words.chooseLogo}
          </button>{/if}
      </fieldset>
    {/if}
  </div>
  <Failure error={upload.failure} why={pictureReason} />
  <fieldset class="policies" disabled={isFixed}>
    <legend>{words.whoRegisters}</legend>
    {#each Object.entries(words.policies) as [value, { title, help }] (value)}
      {#if !isFixed || value === registration}
        <label class:chosen={value === registration}>
          <input type="radio" name="registration" {value} bind:group={registration} />
          <span><strong>{title}</strong><small class="soft">{isFixed ? words.isFixed : help}</small></span>
        </label>
      {/if}
    {/each}
  </fieldset>
  <Failure error={attempt.failure} {why} />
  <button class="button primary" disabled={attempt.busy || upload.busy}>{attempt.busy ? t.moment : t.goOn}</button>
</form>

<style>
  fieldset {
    min-width: 0;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    margin-bottom: var(--s2);
  }
  .look {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: var(--s4);
  }
  .swatches {
    display: flex;
    gap: var(--s2);
  }
  .swatch {
    width: 28px;
    height: 28px;
    margin: 0;
    border-radius: 50%;
    appearance: none;
    cursor: pointer;
    forced-color-adjust: none;
  }
  .swatch:checked,
  .swatch.chosen {
    box-shadow:
      0 0 0 2px var(--page),
      0 0 0 4px var(--ink);
  }
  .swatch:focus-within {
    outline: 2px solid var(--accent);
    outline-offset: 5px;
    border-radius: 50%;
  }
  .own {
    position: relative;
    display: grid;
    place-items: center;
  }
  .own:not(.chosen) {
    border: 1px dashed var(--line-strong);
    background: none !important;
    color: var(--soft) !important;
  }
  .own input {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    opacity: 0;
    cursor: pointer;
  }
  .policies {
    display: grid;
    gap: var(--s1);
  }
  .policies label {
    display: flex;
    align-items: center;
    gap: var(--s3);
    padding: var(--s2) var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--radius);
  }
  .policies .chosen {
    border-color: var(--accent);
    background: var(--accent-wash);
  }
  .policies input {
    flex: none;
    margin: 0;
  }
  strong {
    font-size: var(--text-m);
    font-weight: 600;
  }
  strong,
  small {
    display: block;
  }
  small {
    font-size: var(--text-s);
  }
</style>
