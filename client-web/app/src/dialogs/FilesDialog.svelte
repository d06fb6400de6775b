<script lang="ts">
  import { filesOf, textOf, writtenAt, type Entry, type FileInfo, type ListedRoom } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import FileRow from "../files/FileRow.svelte";
  import Picture from "../files/Picture.svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { kindOf } from "../lib/files/files.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import { RoomFiles } from "../lib/files/roomfiles.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { viewer } from "../lib/files/viewer.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { directoryTexts as words } from "../texts/directory.js";

  let { room, onclose }: { room: ListedRoom; onclose: () => void } = $props();
  const source = untrack(() => new RoomFiles(chat.rookery.rest, room.id, !room.encrypted, chat.rookery.timeline(room.id).entries));
  let found = $state.raw<Entry[] | null>(null);
  const messages = $derived(found?.flatMap((message) => chat.messages.now(room.id, message) ?? []));
  let hasMore = $state(false);
  const attempt = new Attempt();
  const all = $derived(messages?.flatMap((message) => filesOf(message).map((file) => ({ message, file }))) ?? []);
  const pictures = $derived(all.filter(({ file }) => kindOf(file) === "picture"));
  const others = $derived(all.filter(({ file }) => kindOf(file) !== "picture"));

  const load = () =>
    attempt.run(() =>
      chat.messages.loading(async (learn) => {
        const before = new Set(found);
        [found, hasMore] = [await source.more(), source.hasMore];
        learn(
          room.id,
          found.filter((message) => !before.has(message)),
        );
      }),
    );
  onMount(() => void load());

  function show({ seq }: Entry) {
    onclose();
    router.go(roomHref(room.id, seq));
  }

  const view = ({ seq }: Entry, file: FileInfo) =>
    viewer.open(
      room.id,
      messages!.map((one) => ({ ...one, text: textOf(one), files: filesOf(one) })),
      seq,
      file.id,
    );
</script>

{#snippet origin(message: Entry)}
  <button
    class="origin soft tiny cut"
    type="button"
    title={t.showInRoom}
    {@attach watchOnScreen(message.from)}
    onclick={() => show(message)}
  >
    <span class="unseen">{t.showInRoom}: </span>{isolated(chat.author(message.from))} · {shortMoment(writtenAt(message))}
  </button>
{/snippet}

<Dialog title={words.files} {onclose} wide>
  {#if pictures.length}
    <ul class="pictures" aria-label={t.pictures(pictures.length)}>
      {#each pictures as { message, file } (`${message.seq} ${file.id}`)}
        <li>
          <div class="frame">
            <Picture {file} place={{ room: room.id, seq: message.seq }} stop={0} onopen={() => view(message, file)} />
          </div>
          {@render origin(message)}
        </li>
      {/each}
    </ul>
  {/if}
  {#if others.length}
    <ul class="others" aria-label={t.files(others.length)}>
      {#each others as { message, file } (`${message.seq} ${file.id}`)}<li>
          <FileRow {file} place={{ room: room.id, seq: message.seq }} />{@render origin(message)}
        </li>{/each}
    </ul>
  {/if}
  {#if !all.length && !attempt.failure}<p class="soft" role="status">
      {!messages ? t.moment : hasMore ? words.noRecentFiles : room.encrypted ? words.noOpenFiles : words.noFiles}
    </p>{/if}
  <Failure error={attempt.failure} />
  {#if hasMore || attempt.failure}<button class="button" type="button" disabled={attempt.busy} onclick={load}>
      {attempt.failure ? t.tryAgain : t.showMore}
    </button>{/if}
</Dialog>

<style>
  ul {
    display: grid;
    gap: var(--s3);
  }
  .pictures {
    grid-template-columns: repeat(auto-fill, minmax(min(8rem, 100%), 1fr));
  }
  .others {
    grid-template-columns: repeat(auto-fill, minmax(min(16rem, 100%), 1fr));
  }
  .frame {
    position: relative;
    aspect-ratio: 1;
    overflow: hidden;
    border-radius: var(--radius);
    background: var(--press);
  }
  .origin {
    max-width: 100%;
    min-height: 1.5rem;
    padding: 0;
    border: 0;
    background: none;
  }
  .origin:hover {
    text-decoration: underline;
  }
</style>
