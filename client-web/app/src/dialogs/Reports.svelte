<script lang="ts">
  import type { ListedRoom, MessageReport } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { authorName } from "../lib/messages/author.js";
  import { chat } from "../lib/chat.svelte.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import ReportedTexts from "../parts/ReportedTexts.svelte";
  import { reportTexts as words } from "../texts/reports.js";
  import ConfirmDialog from "./ConfirmDialog.svelte";

  /** The reported messages of a room, for its administrators. `onleave`: a message is shown in the room. */
  let { room, onleave }: { room: ListedRoom; onleave: () => void } = $props();
  const { rest } = chat.rookery;
  let reports = $state.raw<MessageReport[]>([]);
  let next = $state<string | null>(null);
  let deleting = $state<number | null>(null);

  /** Several people may have reported the same message. */
  const messages = $derived([...new Set(reports.map((report) => report.seq))].map((seq) => reports.filter((report) => report.seq === seq)));

  onMount(() => void load().catch(() => {}));

  async function load() {
    const page = await (next ? rest.moreReports(room.id, next) : rest.reports(room.id));
    [reports, next] = [[...reports, ...page.items], page.next ?? null];
  }

  function show(seq: number) {
    onleave();
    router.go(roomHref(room.id, seq));
  }

  const close = (seq: number) =>
    rest.closeReports(room.id, seq).then(() => (reports = reports.filter((report) => report.seq !== seq)), chat.tellError);

  function remove(seq: number) {
    deleting = null;
    chat.rookery.delete(room.id, seq);
    void close(seq);
  }
</script>

{#if messages.length || next}
  <section class="form part" aria-label={t.reportedMessages}>
    <h3>{t.reportedMessages}</h3>
    <ul>
      {#each messages as about (about[0]!.seq)}
        {@const { seq, author } = about[0]!}
        <li>
          <p dir="auto"><strong>{authorName(author && chat.person(author))}</strong></p>
          <ReportedTexts reports={about} noText={room.encrypted ? words.notRevealed : t.files(1)} />
          {#each about as { reporter, at, reason: why } (reporter.id)}<p class="soft tiny" dir="auto">
              {t.reportedBy(chat.person(reporter).display_name, shortMoment(at))}{why ? `: ${why}` : ""}
            </p>{/each}
          <div class="line">
            <button class="button small" type="button" onclick={() => show(seq)}>{t.showInRoom}</button>
            <button class="button small danger" type="button" onclick={() => (deleting = seq)}>{t.delete}</button>
            <button class="button small" type="button" onclick={() => close(seq)}>{t.closeReport}</button>
          </div>
        </li>
      {/each}
    </ul>
    {#if next}<button class="button small" type="button" onclick={() => load().catch(chat.tellError)}>{t.showMore}</button>{/if}
  </section>
{/if}
{#if deleting !== null}<ConfirmDialog
    title={t.deleteThis}
    text={t.deleteForAll}
    act={t.delete}
    onclose={() => (deleting = null)}
    onconfirm={() => remove(deleting!)}
  />{/if}

<style>
  ul {
    display: grid;
    gap: var(--s3);
    max-height: 320px;
    overflow-y: auto;
  }
  li {
    display: grid;
    gap: var(--s1);
    padding: var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    overflow-wrap: anywhere;
  }
  .line {
    margin-top: var(--s1);
  }
</style>
