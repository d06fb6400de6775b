<script lang="ts">
  import type { Id, Seq } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/later.js";
  import Quoted from "./Quoted.svelte";

  /** The content of the button of a saved message without a reminder. */
  let { room, seq }: { room: Id; seq: Seq } = $props();
  const listed = $derived(chat.room(room));
</script>

<span class="sign"><Icon name="bookmark" size={16} /></span>
<span class="grow">
  <span class="cut"><strong><bdi>{listed ? chat.title(listed) : t.aRoom}</bdi></strong></span>
  <Quoted {room} {seq} />
  <span class="tiny soft">{words.isSaved}</span>
</span>

<style>
  .sign {
    display: grid;
    place-items: center;
    flex: none;
    width: 36px;
    height: 36px;
    border-radius: 50%;
    background: var(--press);
    color: var(--soft);
  }
</style>
