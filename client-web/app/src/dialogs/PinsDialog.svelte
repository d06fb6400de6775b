<script lang="ts">
  import { filesOf, mentionsOf, textOf, writtenAt, type Entry, type FileInfo, type ListedRoom } from "@rookery/sdk";
  import { onMount } from "svelte";
  import Files from "../files/Files.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { viewer } from "../lib/files/viewer.svelte.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { mayPin } from "../lib/rooms/permissions.js";
  import Dialog from "../parts/Dialog.svelte";
  import Icon from "../parts/Icon.svelte";
  import Markup from "../parts/Markup.svelte";
  import { withoutHint } from "../polls/hint.js";
  import { groupsOf } from "../team/groups.js";

  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
  const order = new FixedOrder<Entry>(({ seq }) => String(seq));
  const pins = $derived(order.of(chat.pins.of(room.id)?.flatMap((pin) => chat.messages.now(room.id, pin) ?? []) ?? []));

  // Pins may have been missed without a connection.
  onMount(() => void chat.pins.load(room.id).catch(() => {}));

  function open({ seq }: Entry) {
    onclose();
    router.go(roomHref(room.id, seq));
  }

  const view = (pin: Entry, file: FileInfo) => viewer.open(room.id, [{ ...pin, text: textOf(pin), files: filesOf(pin) }], pin.seq, file.id);
  const unpin = ({ seq }: Entry) => chat.pins.toggle(room.id, seq).catch(chat.tellError);
</script>

<Dialog title={t.pinnedMessages} {onclose} wide>
  <ul>
    {#each pins as pin (pin.seq)}
      <li {@attach watchOnScreen(pin.from)}>
        <p class="soft tiny"><strong dir="auto">{chat.author(pin.from)}</strong> · {shortMoment(writtenAt(pin))}</p>
        {#if pin.sealed}<p class="soft">{chat.encryption?.whyHidden(pin)}</p>
        {:else}<div class="text" dir="auto">
            <Markup text={withoutHint(textOf(pin), pin.body)} mentions={mentionsOf(pin)} groups={groupsOf(pin.body)} /><Files
              files={filesOf(pin)}
              place={{ room: room.id, seq: pin.seq }}
              onopen={(file) => view(pin, file)}
            />
          </div>{/if}
        <div class="line">
          <button class="button small" type="button" onclick={() => open(pin)}>{t.showInRoom}</button>
          {#if mayPin(room)}<button class="button small" type="button" onclick={() => unpin(pin)}>
              <Icon name="unpin" size={15} />{t.unpin}
            </button>{/if}
        </div>
      </li>
    {:else}<li class="soft">{t.nothingPinned}</li>{/each}
  </ul>
</Dialog>

<style>
  ul {
    display: grid;
    gap: var(--s3);
  }
  li {
    display: grid;
    gap: var(--s1);
    padding: var(--s3) var(--s4);
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
  }
  li.soft {
    border: 0;
    padding: 0;
  }
  strong {
    color: var(--ink);
    font-weight: 600;
  }
  .text {
    max-height: 22rem;
    overflow-y: auto;
  }
  .line {
    margin-top: var(--s1);
  }
</style>
