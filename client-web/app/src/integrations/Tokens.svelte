<script lang="ts">
  import { BOT_SCOPES, type BotScope, type BotToken, type Id } from "@rookery/sdk";
  import { withChoice } from "../lib/input/choices.js";
  import { chat } from "../lib/chat.svelte.js";
  import { clock } from "../lib/time/clock.svelte.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import MoreRooms from "../list/MoreRooms.svelte";
  import { integrationTexts as words } from "../texts/integrations.js";
  import Field from "./Field.svelte";
  import { Listing } from "./listing.svelte.js";
  import Secret from "./Secret.svelte";
  import Section from "./Section.svelte";

  const { botTokens: tokens } = chat.rookery.rest;

  let { bot }: { bot: Id } = $props();
  const LIFETIMES_S = [3_600, ...[1, 30, 90, 365].map((days) => days * 86_400)];
  const id = $props.id();
  const listing = new Listing(
    () => tokens.list(bot),
    ({ id }) => id,
  );
  const rooms = $derived(chat.rooms.filter((room) => room.role && !isConversation(room)));
  /** Of the tokens that were made in this dialog. */
  let secrets = $state.raw<Record<Id, string>>({});
  let name = $state("");
  let scopes = $state<BotScope[]>(["read", "write"]);
  let room = $state("");
  let lifetime = $state(0);

  async function create() {
    const token = await tokens.create(bot, {
      scopes,
      ...(name.trim() && { name: name.trim() }),
      ...(room && { room }),
      ...(lifetime && { expires_in_s: lifetime }),
    });
    secrets = { ...secrets, [token.id]: token.token };
    listing.include(token);
    name = "";
  }

  const nameOf = (token: BotToken): string => token.name || words.tokenOf(moment(token.created_at));
  const revoke = (token: BotToken) =>
    (listing.question = {
      title: words.askRevoke(nameOf(token)),
      text: words.askRevokeWhy,
      act: words.revoke,
      work: () => tokens.revoke(bot, token.id),
    });

  function about({ scopes, room, expires_at: end }: BotToken): string {
    const listed = room && chat.room(room);
    const where = listed ? chat.title(listed) : room ? words.oneRoom : words.allRooms;
    const until = !end ? words.noEnd : end > clock.now ? t.validUntil(moment(end)) : words.expired(moment(end));
    return [scopes.map((scope) => words.scopes[scope]?.name ?? scope).join(", "), where, until].join(" · ");
  }
</script>

<Section
  title={words.tokens}
  help={words.tokensHelp}
  add={words.newToken}
  level={4}
  {listing}
  isComplete={scopes.length > 0}
  oncreate={create}
>
  {#snippet item(token)}
    {@const secret = secrets[token.id]}
    <div class="line">
      <div class="grow">
        <strong><bdi>{nameOf(token)}</bdi></strong>
        <p class="soft tiny">{about(token)}</p>
      </div>
      <button class="button small danger" type="button" aria-label="{words.revoke}: {nameOf(token)}" onclick={() => revoke(token)}>
        {words.revoke}
      </button>
    </div>
    {#if secret}<Secret values={[{ label: words.token, value: secret, help: words.tokenHelp }]} />{/if}
  {/snippet}
  {#snippet fields()}
    <Field label={t.name} help={words.tokenNameHelp} bind:value={name} maxlength={64} />
    <fieldset>
      <legend>{words.allowedTo}</legend>
      {#each BOT_SCOPES as scope (scope)}
        <label class="check">
          <input
            type="checkbox"
            value={scope}
            bind:checked={() => scopes.includes(scope), (isOn) => (scopes = withChoice(BOT_SCOPES, scopes, scope, isOn))}
          /><span>{words.scopes[scope].name} <span class="soft">· {words.scopes[scope].help}</span></span>
        </label>
      {/each}
    </fieldset>
    <div class="pair">
      <div class="field">
        <label for="{id}-room">{words.validIn}</label>
        <select class="input" id="{id}-room" bind:value={room}>
          <option value="">{words.allRooms}</option>
          {#each rooms as one (one.id)}<option value={one.id}>{chat.title(one)}</option>{/each}
        </select>
        <MoreRooms />
      </div>
      <div class="field">
        <label for="{id}-lifetime">{words.validFor}</label>
        <select class="input" id="{id}-lifetime" bind:value={lifetime}>
          <option value={0}>{words.noEnd}</option>
          {#each LIFETIMES_S as seconds (seconds)}<option value={seconds}>{t.duration(seconds)}</option>{/each}
        </select>
      </div>
    </div>
  {/snippet}
</Section>

<style>
  strong {
    font-size: var(--text-m);
    font-weight: 600;
  }
</style>
