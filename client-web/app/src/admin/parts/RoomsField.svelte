<script lang="ts">
  import Icon from "../../parts/Icon.svelte";
  import { roomNameOf } from "../format.js";
  import type { RoomName } from "../resources.js";
  import { words } from "../texts/common.js";
  import Chip from "./Chip.svelte";
  import ChooseRoom from "./ChooseRoom.svelte";

  /** The rooms that newcomers join. Encrypted rooms are not offered, because only their members can add somebody. */
  let { label, help, rooms = $bindable() }: { label: string; help: string; rooms: RoomName[] } = $props();
  const MOST = 20;
  const id = $props.id();
  let isChoosing = $state(false);
  let add: HTMLElement;

  function remove(room: RoomName) {
    rooms = rooms.filter((one) => one.id !== room.id);
    add.focus();
  }
</script>

<div class="field" role="group" aria-labelledby={id}>
  <span class="label" {id}>{label}</span>
  <div class="line wrap">
    {#each rooms as room (room.id)}<Chip name={roomNameOf(room)} onremove={() => remove(room)} />{/each}
    <button class="button" type="button" bind:this={add} disabled={rooms.length >= MOST} onclick={() => (isChoosing = true)}>
      <Icon name="plus" size={16} />{words.addRoom}
    </button>
  </div>
  <small>
    {help}{#if rooms.length >= MOST}{` ${words.mostRooms(MOST)}`}{/if}
  </small>
</div>
{#if isChoosing}
  <ChooseRoom
    title={words.addRoom}
    accepts={(room) => !room.encrypted && !rooms.some((one) => one.id === room.id)}
    onchoose={(room) => (rooms = [...rooms, room])}
    onclose={() => (isChoosing = false)}
  />
{/if}

<style>
  .field {
    grid-template-columns: minmax(0, 1fr);
  }
</style>
