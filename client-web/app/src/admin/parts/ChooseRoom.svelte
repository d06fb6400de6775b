<script lang="ts">
  import type { List, RestRoom } from "@rookery/sdk";
  import { chat } from "../../lib/chat.svelte.js";
  import { isConversation } from "../../lib/rooms/conversations.js";
  import { admin, type Choice } from "../admin.svelte.js";
  import { api } from "../api.js";
  import type { Cursor } from "../paged.js";
  import ChooseDialog from "./ChooseDialog.svelte";
  import RoomLabel from "./RoomLabel.svelte";

  let {
    title,
    accepts = () => true,
    onchoose,
    onclose,
  }: {
    title: string;
    accepts?: (room: RestRoom) => boolean;
    onchoose: (room: Choice) => void;
    onclose: () => void;
  } = $props();

  async function search(query: string, cursor: Cursor): Promise<List<RestRoom>> {
    if (admin.isFull) return api.rooms(query, cursor);
    // Limited administrators can't list rooms, and choose from their own.
    return { items: chat.rooms.filter((room) => !isConversation(room) && room.name?.toLowerCase().includes(query.toLowerCase())) };
  }
</script>

<ChooseDialog {title} {search} {accepts} onchoose={({ id, name }) => onchoose({ id, name: name ?? "" })} {onclose}>
  {#snippet row(room)}<RoomLabel {room} />{/snippet}
</ChooseDialog>
