<script lang="ts">
  import type { Id, IncomingHook } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { integrationTexts as words } from "../texts/integrations.js";
  import BotFace from "./BotFace.svelte";
  import BotPicture from "./BotPicture.svelte";
  import BotState from "./BotState.svelte";
  import Field from "./Field.svelte";
  import { Listing } from "./listing.svelte.js";
  import Secret from "./Secret.svelte";
  import Section from "./Section.svelte";

  const { incomingHooks } = chat.rookery.rest;

  let { room }: { room: Id } = $props();
  const listing = new Listing(
    () => incomingHooks.list(room),
    ({ id }) => id,
  );
  /** Of the webhooks that were made or renewed in this dialog. */
  let addresses = $state.raw<Record<Id, string>>({});
  let name = $state("");

  function learn(hook: IncomingHook & { url: string }) {
    addresses = { ...addresses, [hook.id]: hook.url };
    listing.include(hook);
  }

  async function create() {
    learn(await incomingHooks.create(room, name.trim()));
    name = "";
  }

  const renew = ({ id, name }: IncomingHook) =>
    (listing.question = {
      title: words.askRenew(name),
      text: words.askRenewWhy,
      act: words.renew,
      work: async () => learn(await incomingHooks.renew(room, id)),
    });
  const restore = ({ id, name }: IncomingHook) =>
    listing.change(async () => {
      listing.include(await incomingHooks.restore(room, id));
      listing.told = words.restored(name);
    });
  const remove = ({ id, name }: IncomingHook) =>
    (listing.question = {
      title: words.askDelete(name),
      text: words.askDeleteHookWhy,
      act: t.delete,
      work: () => incomingHooks.delete(room, id),
    });
</script>

<Section title={words.incoming} help={words.incomingHelp} add={words.newIncoming} {listing} isComplete={!!name.trim()} oncreate={create}>
  {#snippet item(hook)}
    {@const url = addresses[hook.id]}
    <BotFace bot={hook.bot} name={hook.name} about={words.madeBy(isolated(chat.name(hook.created_by)), moment(hook.created_at))} />
    <BotState name={hook.name} state={hook.state} isSwitchedOff={!!hook.switched_off} onrestore={() => restore(hook)} />
    {#if url}<Secret
        values={[
          { label: words.address, value: url, help: words.addressHelp },
          { label: words.githubAddress, value: `${url}/github`, help: words.githubHelp },
        ]}
      />{/if}
    <div class="actions">
      <BotPicture bot={hook.bot} />
      <button class="button small" type="button" aria-label="{words.renew}: {hook.name}" onclick={() => renew(hook)}>{words.renew}</button>
      <button class="button small danger" type="button" aria-label="{t.delete}: {hook.name}" onclick={() => remove(hook)}>
        {t.delete}
      </button>
    </div>
  {/snippet}
  {#snippet fields()}<Field label={t.name} help={words.hookNameHelp} bind:value={name} required maxlength={64} />{/snippet}
</Section>
