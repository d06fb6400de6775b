<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { catalogue, type Command } from "../lib/commands/catalogue.svelte.js";
  import { isReserved } from "../lib/commands/syntax.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { integrationTexts as words } from "../texts/integrations.js";
  import BotFace from "./BotFace.svelte";
  import BotPicture from "./BotPicture.svelte";
  import BotState from "./BotState.svelte";
  import Field from "./Field.svelte";
  import { Listing } from "./listing.svelte.js";
  import Secret from "./Secret.svelte";
  import SecretField from "./SecretField.svelte";
  import Section from "./Section.svelte";

  const { commands } = chat.rookery.rest;

  let { room }: { room: Id } = $props();
  const EMPTY = { name: "", url: "", description: "", usage: "", secret: "" };
  const listing = new Listing(
    () => commands.list(room),
    ({ name }) => name,
  );
  /** Those that the server has generated in this dialog. */
  let secrets = $state.raw<ReadonlyMap<string, string>>(new Map());
  let form = $state({ ...EMPTY });
  const name = $derived(form.name.trim().replace(/^\//, "").toLowerCase());
  const mistake = $derived(isReserved(name) ? words.isBuiltIn(name) : /^[\w-]{0,32}$/.test(name) ? "" : words.commandNameHelp);

  async function create() {
    const secret = form.secret.trim();
    const command = await commands.create(room, {
      name,
      url: form.url.trim(),
      description: form.description.trim(),
      usage: form.usage.trim(),
      ...(secret && { secret }),
    });
    secrets = new Map(secrets).set(command.name, secret ? "" : command.secret);
    listing.include(command);
    catalogue.forget(room);
    form = { ...EMPTY };
  }

  const restore = ({ name }: Command) =>
    listing.change(async () => {
      listing.include(await commands.restore(room, name));
      listing.told = words.restored(`/${name}`);
    });
  const remove = ({ name }: Command) =>
    (listing.question = {
      title: words.askDelete(`/${name}`),
      text: words.askDeleteCommandWhy,
      act: t.delete,
      work: () => commands.delete(room, name).then(() => catalogue.forget(room)),
    });
</script>

<Section
  title={t.commands}
  help={words.commandsHelp}
  add={words.newCommand}
  {listing}
  isComplete={!!name && !mistake && !!form.url.trim()}
  oncreate={create}
>
  {#snippet item(command)}
    {@const secret = secrets.get(command.name)}
    <BotFace
      bot={command.bot!}
      name="/{command.name}"
      about={[command.usage, command.description, command.host].filter(Boolean).join(" · ")}
    />
    {#if isReserved(command.name)}<p class="note danger">{words.isBuiltIn(command.name)}</p>{/if}
    <BotState name="/{command.name}" state={command.state} isSwitchedOff={!!command.switched_off} onrestore={() => restore(command)} />
    {#if secret}<Secret values={[{ label: words.secret, value: secret, help: words.commandSecretHelp }]} />{/if}
    <div class="actions">
      <BotPicture bot={command.bot!} />
      <button class="button small danger" type="button" aria-label="{t.delete}: /{command.name}" onclick={() => remove(command)}>
        {t.delete}
      </button>
    </div>
  {/snippet}
  {#snippet fields()}
    <Field
      label={t.name}
      help={words.commandNameHelp}
      error={mistake}
      bind:value={form.name}
      required
      placeholder="deploy"
      autocapitalize="none"
      spellcheck="false"
    />
    <Field label={words.program} help={words.programHelp} bind:value={form.url} required type="url" placeholder="https://" />
    <div class="pair">
      <Field label={words.description} bind:value={form.description} maxlength={100} />
      <Field label={words.usage} bind:value={form.usage} maxlength={100} placeholder={words.usageExample} autocapitalize="none" />
    </div>
    <SecretField bind:value={form.secret} />
  {/snippet}
</Section>
