<script lang="ts">
  import { chat } from "../../lib/chat.svelte.js";
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import ReportedTexts from "../../parts/ReportedTexts.svelte";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf, roomNameOf } from "../format.js";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import type { Report } from "../resources.js";
  import { words as people } from "../texts/people.js";
  import { words } from "../texts/reports.js";
  import { messageKey } from "./grouping.js";
  import ReportedFiles from "./ReportedFiles.svelte";

  /** A message with its `reports`, of which there is at least one. */
  let { reports }: { reports: Report[] } = $props();
  const report = $derived(reports[0]!);
  const { author, room_kind, room_name } = $derived(report);
  const place = $derived(room_name ? words.inRoom(roomNameOf({ name: room_name })) : room_kind && words.places[room_kind]);

  async function close(request: typeof api.dismissReports, notice: string): Promise<string> {
    const key = messageKey(report);
    await request(report.room, report.seq);
    admin.reports.remove((one) => messageKey(one) === key);
    return notice;
  }

  const askDelete = () =>
    admin.ask({
      title: t.deleteThis,
      effects: [words.deleteEffect(fullNameOf(author))],
      act: t.delete,
      isDangerous: true,
      run: () => close(api.deleteReported, words.deleted),
    });
  const askDismiss = () =>
    admin.ask({
      title: words.askDismiss,
      effects: [words.dismissEffect],
      act: words.dismiss,
      run: () => close(api.dismissReports, words.dismissed),
    });
  const askDisable = () =>
    admin.ask({
      title: people.askDisable(fullNameOf(author)),
      effects: [...people.disableEffects, words.staysOpen],
      act: people.disable,
      isDangerous: true,
      async run() {
        const disabled = { ...author, disabled: true };
        await api.disable(disabled.id);
        for (const one of admin.reports.state.items ?? [])
          if (one.author.id === disabled.id) admin.reports.replace({ ...one, author: disabled });
        return people.wasDisabled;
      },
    });
</script>

<li class="card padded stack">
  <PersonLabel user={author} more={place} isLink={admin.isFull} />
  <ReportedTexts {reports} noText={words.noText} />
  {#if admin.isFull && reports.some(({ text, verified }) => text || verified)}<ReportedFiles {report} />{/if}
  <ul>
    {#each reports as { reporter, at, reason } (reporter.id)}
      <li class="help">
        {t.reportedBy(fullNameOf(reporter), moment(at))}{#if reason}: <bdi class="reason">{reason}</bdi>{/if}
      </li>
    {/each}
  </ul>
  <div class="line wrap">
    {#if admin.isFull}
      <button class="button small danger" type="button" onclick={askDelete}>{words.deleteMessage}</button>
      {#if !author.disabled && !author.bot && author.id !== chat.me?.id}<button
          class="button small danger"
          type="button"
          onclick={askDisable}
        >
          {words.disableAuthor}
        </button>{/if}
    {/if}
    <button class="button small" type="button" onclick={askDismiss}>{words.dismiss}</button>
  </div>
</li>

<style>
  .reason {
    color: var(--ink);
  }
</style>
