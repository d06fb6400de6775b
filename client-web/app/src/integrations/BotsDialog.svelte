<script lang="ts">
  import { Refusal, type Bot, type Id } from "@rookery/sdk";
  import { SvelteMap } from "svelte/reactivity";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import { integrationTexts as words } from "../texts/integrations.js";
  import BotFace from "./BotFace.svelte";
  import BotSettings from "./BotSettings.svelte";
  import Field from "./Field.svelte";
  import { Listing, whyRefused } from "./listing.svelte.js";
  import Section from "./Section.svelte";

  const { bots } = chat.rookery.rest;

  let { onclose }: { onclose: () => void } = $props();
  const listing = new Listing(bots.list, ({ id }) => id);
  /** Whether the settings of a bot are open. Once they were, they are only hidden: they may show a new token. */
  const opened = new SvelteMap<Id, boolean>();
  let name = $state("");
  let displayName = $state("");
  const learn = (bot: Bot) => listing.include(bot);

  async function create() {
    const bot = await bots.create({
      name: name.trim().replace(/^@/, "").toLowerCase(),
      ...(displayName.trim() && { display_name: displayName.trim() }),
    });
    learn(bot);
    opened.set(bot.id, true);
    name = displayName = "";
  }

  const remove = ({ id, display_name }: Bot) =>
    (listing.question = { title: words.askDelete(display_name), text: words.askDeleteBotWhy, act: t.delete, work: () => bots.delete(id) });
  const why = (error: unknown): string =>
    error instanceof Refusal && error.code === "forbidden" ? words.onlyAdministrators : whyRefused(error);
</script>

<Dialog title={t.bots} {onclose} wide>
  <Section
    title={words.yourBots}
    help={words.botsHelp}
    add={words.newBot}
    {listing}
    isComplete={!!name.trim()}
    oncreate={create}
    {why}
    refusal={chat.permissions.create_bots ? "" : words.onlyAdministrators}
  >
    {#snippet item(bot)}
      {@const isOpen = !!opened.get(bot.id)}
      <div class="line">
        <BotFace bot={bot.id} name={bot.display_name} about="@{bot.name}" />
        <button
          class="button small"
          type="button"
          aria-expanded={isOpen}
          aria-label="{t.settings}: {bot.display_name}"
          onclick={() => opened.set(bot.id, !isOpen)}
        >
          {t.settings}
        </button>
      </div>
      {#if bot.switched_off}<p class="note danger">{words.switchedOff}</p>{/if}
      {#if opened.has(bot.id)}<div class="settings" class:closed={!isOpen}>
          <BotSettings {bot} onchange={learn} ondelete={() => remove(bot)} />
        </div>{/if}
    {/snippet}
    {#snippet fields()}
      <Field
        label={t.name}
        help={t.nameHelp}
        bind:value={name}
        required
        minlength={3}
        maxlength={32}
        autocapitalize="none"
        spellcheck="false"
      />
      <Field label={t.displayName} bind:value={displayName} maxlength={64} />
    {/snippet}
  </Section>
</Dialog>

<style>
  .settings {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s3);
    padding-top: var(--s1);
  }
  .closed {
    display: none;
  }
</style>
