<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import { chat } from "../lib/chat.svelte.js";
  import Popover from "../parts/Popover.svelte";
  import { words } from "../texts/later.js";
  import TimeDialog from "./TimeDialog.svelte";
  import TimeMenu from "./TimeMenu.svelte";
  import { when, whyNotCreated } from "./wording.js";

  /** Asks when to send the draft of a message field, or says why it can't be scheduled. */
  let {
    room,
    anchor,
    hasFiles,
    isCommand,
    onschedule,
    onfailure,
    onclose,
  }: {
    room: ListedRoom;
    anchor: HTMLElement;
    hasFiles: boolean;
    isCommand: boolean;
    onschedule: (at: number) => Promise<void>;
    onfailure: (why: string) => void;
    onclose: () => void;
  } = $props();
  let isCustom = $state(false);
  const obstacle = $derived(
    room.encrypted ? "encrypted" : room.durability === "ephemeral" ? "ephemeral" : hasFiles ? "files" : isCommand ? "command" : null,
  );

  async function schedule(at: number) {
    await onschedule(at);
    chat.tell(words.messageSet(when(at)));
  }

  function choose(at: number) {
    const [field, tell] = [anchor.closest("form"), onfailure];
    schedule(at).catch((error: unknown) => {
      const why = `${whyNotCreated(error)} ${words.draftStays}`;
      if (field?.isConnected) tell(why);
      else chat.tell(why);
    });
    onclose();
  }
</script>

{#if obstacle}<Popover {anchor} role="dialog" label={words.scheduleForLater} {onclose}><p>{words.obstacles[obstacle]}</p></Popover>
{:else if isCustom}<TimeDialog title={words.scheduleForLater} act={words.schedule} onsave={schedule} {onclose} />
{:else}<TimeMenu
    type="message"
    {anchor}
    label={words.scheduleForLater}
    onchoose={choose}
    oncustom={() => (isCustom = true)}
    {onclose}
  />{/if}

<style>
  p {
    max-width: 20rem;
    padding: var(--s2) var(--s3);
    font-size: var(--text-m);
  }
</style>
