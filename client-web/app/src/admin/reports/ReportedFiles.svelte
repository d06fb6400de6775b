<script lang="ts">
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import { api } from "../api.js";
  import type { Report, ReportedFile } from "../resources.js";
  import { words } from "../texts/reports.js";
  import { whyNotRead } from "./failures.js";
  import ReportedFileRow from "./ReportedFileRow.svelte";

  /** The files of a reported message. They are listed on request, and nothing is downloaded unasked. */
  let { report }: { report: Report } = $props();
  let files = $state.raw<ReportedFile[]>();
  const MAX_KEPT = 100;
  const attempt = new Attempt();

  const list = () => api.reportedFiles(report.room, report.seq);

  /** From a new list, because links expire. */
  async function urlOf({ file }: ReportedFile): Promise<string | undefined> {
    return (await list()).find((one) => one.file.id === file.id)?.url;
  }
</script>

<details ontoggle={({ currentTarget }) => (currentTarget.open ? attempt.run(async () => (files = await list())) : (files = undefined))}>
  <summary>{words.listFiles}</summary>
  <div class="files" aria-live="polite">
    {#each files ?? [] as one (one)}<ReportedFileRow file={one.file} locate={() => urlOf(one)} />{/each}
    {#if files?.length === 0}<p class="help">{words.noFiles}</p>
    {:else if files?.some(({ file }) => file.encrypted)}<p class="help">{words.notScanned}</p>{/if}
    {#if files?.length === MAX_KEPT}<p class="help">{words.firstFilesOnly(MAX_KEPT)}</p>{/if}
    <Failure error={attempt.failure} why={whyNotRead} />
  </div>
</details>

<style>
  summary {
    width: fit-content;
    padding-block: var(--s1);
    cursor: pointer;
  }
  .files {
    display: grid;
    justify-items: start;
    gap: var(--s2);
  }
</style>
