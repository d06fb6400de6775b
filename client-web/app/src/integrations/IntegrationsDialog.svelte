<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import { integrationTexts as words } from "../texts/integrations.js";
  import IncomingHooks from "./IncomingHooks.svelte";
  import OutgoingHooks from "./OutgoingHooks.svelte";
  import RoomCommands from "./RoomCommands.svelte";

  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
</script>

<Dialog title={words.integrationsOf(chat.title(room))} {onclose} wide>
  <IncomingHooks room={room.id} />
  <!-- They are sent from the log. -->
  {#if room.durability === "durable"}<OutgoingHooks room={room.id} />{/if}
  <RoomCommands room={room.id} />
</Dialog>
