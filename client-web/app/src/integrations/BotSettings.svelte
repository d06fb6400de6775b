<script lang="ts">
  import type { Bot, Id } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { needRooms } from "../lib/rooms/older.svelte.js";
  import { isConversation } from "../lib/rooms/conversations.js";
  import { t } from "../lib/settings/language.svelte.js";
  import MoreRooms from "../list/MoreRooms.svelte";
  import Failure from "../parts/Failure.svelte";
  import { integrationTexts as words } from "../texts/integrations.js";
  import BotPicture from "./BotPicture.svelte";
  import Field from "./Field.svelte";
  import { whyRefused } from "./listing.svelte.js";
  import Tokens from "./Tokens.svelte";

  const { bots } = chat.rookery.rest;

  let { bot, onchange, ondelete }: { bot: Bot; onchange: (bot: Bot) => void; ondelete: () => void } = $props();
  const id = $props.id();
  const attempt = new Attempt();
  let name = $state(untrack(() => bot.display_name));
  let room = $state("");
  /** The rooms that it shares with its owner. */
  let joined = $state.raw<Id[]>([]);
  needRooms(() => joined);
  const titles = $derived(chat.rooms.filter(({ id }) => joined.includes(id)).map((one) => chat.title(one)));
  const offered = $derived(
    chat.rooms.filter(
      (one) => one.role && !isConversation(one) && (one.visibility === "public" || one.role !== "member") && !joined.includes(one.id),
    ),
  );

  onMount(
    () =>
      void chat.rookery.rest.sharedRooms(bot.id).then(
        ({ items }) => (joined = [...joined, ...items.map(({ id }) => id)]),
        () => {},
      ),
  );

  const rename = attempt.submit(async () => {
    onchange(await bots.change(bot.id, { display_name: name.trim() }));
    await chat.rookery.people.refresh(bot.id);
    attempt.told = t.saved;
  });

  const add = attempt.submit(async () => {
    const chosen = room;
    await bots.addTo(bot.id, chosen);
    [joined, room] = [[...joined, chosen], ""];
    attempt.told = words.wasAdded;
  });
</script>

<form class="line" onsubmit={rename}>
  <div class="grow"><Field label={t.displayName} bind:value={name} required maxlength={64} /></div>
  <button class="button">{t.save}</button>
</form>
<form class="line" onsubmit={add}>
  <div class="field grow">
    <label for={id}>{words.addToRoom}</label>
    <select class="input" {id} bind:value={room} required aria-describedby="{id}-rooms">
      <option value="">{t.chooseRoom}</option>
      {#each offered as one (one.id)}<option value={one.id}>{chat.title(one)}</option>{/each}
    </select>
    <MoreRooms />
  </div>
  <button class="button">{t.add}</button>
</form>
<p class="soft tiny" id="{id}-rooms">{titles.length ? words.isIn(titles.join(", ")) : words.isInNone}</p>
<p class="tiny" class:unseen={!attempt.told} role="status">{attempt.told}</p>
<Failure error={attempt.failure} why={whyRefused} />
<div class="actions">
  <BotPicture bot={bot.id} />
  <button class="button small danger" type="button" onclick={ondelete}>{words.deleteBot}</button>
</div>
<Tokens bot={bot.id} />

<style>
  form {
    align-items: flex-end;
  }
</style>
