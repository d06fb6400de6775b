<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { commandTexts as words } from "../texts/commands.js";
  import { newPoll } from "./opened.svelte.js";
  import type { PollBody } from "./poll.js";

  /** Loads the dialog when a poll is begun in the message field `place`. */
  let { room, place, onsend }: { room: ListedRoom; place: string; onsend: (body: PollBody) => void } = $props();
  const onclose = () => void (newPoll.opened = null);
  const load = () => import("./PollDialog.svelte").catch(() => (chat.tell(words.noPollDialog), onclose()));
</script>

{#if newPoll.opened?.place === place}
  {#await load() then loaded}{#if loaded && newPoll.opened}<loaded.default
        {room}
        initial={newPoll.opened}
        {onsend}
        {onclose}
      />{/if}{/await}
{/if}
