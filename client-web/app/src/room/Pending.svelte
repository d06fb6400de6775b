<script lang="ts">
  import { mentionsOf, type FileInfo } from "@rookery/sdk";
  import Files from "../files/Files.svelte";
  import UploadProgress from "../files/UploadProgress.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { ownCopy } from "../lib/storage/database.js";
  import { fileReasonOf } from "../lib/files/filereasons.js";
  import { kindOf } from "../lib/files/files.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import type { Intent, PendingLine } from "../lib/timeline/lines.js";
  import { previews } from "../lib/files/previews.svelte.js";
  import { isFinal, reasonOf } from "../lib/errors/reasons.js";
  import Avatar from "../parts/Avatar.svelte";
  import Icon from "../parts/Icon.svelte";
  import Markup from "../parts/Markup.svelte";
  import { groupsOf } from "../team/groups.js";
  import { deliveryTexts as words, whyRejected } from "../texts/delivery.js";

  /** `intent`: how to write the message again, if that is possible. */
  let { line, intent, onrewrite }: { line: PendingLine; intent: Intent | null; onrewrite: (intent: Intent) => void } = $props();
  const { local } = $derived(line.pending);
  const stage = $derived(line.pending.state);
  const name = $derived(chat.me?.display_name ?? "");
  const told = $derived(
    stage === "delivered" ? t.isSent : stage === "failed" ? t.notSent : stage === "unknown" ? t.maybeNotSent : t.beingSent,
  );

  /** A message that is still not sent after this time says so. Most are sent long before. */
  const SLOW_MS = 3_000;
  let isSlow = $state(false);
  $effect(() => {
    const timer = setTimeout(() => (isSlow = true), SLOW_MS);
    return () => clearTimeout(timer);
  });
  const isFailed = $derived(stage === "failed" || stage === "unknown");
  const rejection = $derived(line.pending.code === "rejected" ? isolated(whyRejected(line.pending.reason)) : "");
  const room = $derived(chat.room(line.pending.room));
  /** The server has no code of its own for a closed room. The reason stays when the room is reopened. */
  let wasClosed = $state(false);
  $effect.pre(() => {
    if (line.pending.code !== "forbidden") wasClosed = false;
    else if (room?.archived) wasClosed = true;
  });
  const why = $derived.by(() => {
    if (wasClosed) return room?.external_id ? words.closedBeforeSending : words.archivedBeforeSending;
    return refused ? whyRefused(refused) : rejection || reasonOf(line.pending.code);
  });
  /** A closed room has no field that could take the text. */
  const mayRewrite = $derived((stage === "failed" || rejection) && !room?.archived);
  const delay = $derived.by(() => {
    if (stage === "delivered") return "";
    if (!chat.looksConnected) return t.waiting;
    if (stage === "waiting") return isHeld ? t.waitsForFiles : "";
    return line.pending.code === "rate_limited" ? t.tooFast : isSlow ? t.stillSending : "";
  });

  const uploads = $derived(line.pending.uploads ?? []);
  /** The code of a file that the server does not take. */
  const refused = $derived(uploads.find((one) => one.code)?.code);
  const whyRefused = (code: string): string => fileReasonOf(code, !!room?.encrypted);
  /** It waits for the files of an earlier message. */
  const isHeld = $derived(stage === "waiting" && uploads.every((one) => one.file));
  /** Pictures have a size only when the server has seen them. Until then it is that of their copies here, which are made in a moment. */
  const files = $derived(
    line.files.map((file): FileInfo => {
      const preview = previews.get(file.id);
      if (preview === null || file.width || !file.type.startsWith("image/")) return file;
      const { width, height } = preview ?? { width: 4, height: 3 };
      return { ...file, width, height };
    }),
  );
  // After a reload, the copies are made again.
  $effect(() => {
    for (const { id } of uploads) void previews.make(id, () => chat.rookery.files.unsent(id));
  });

  /** Back into the writing field, with its files. */
  async function rewrite(intent: Intent) {
    const unsent = local;
    const files = await Promise.all(
      uploads.map(async ({ id, name, type }) => {
        const file = await chat.rookery.files.unsent(id);
        return file ? [await ownCopy(file, { name, type })] : [];
      }),
    );
    chat.rookery.discard(unsent);
    onrewrite({ ...intent, files: files.flat() });
  }
</script>

<article class="own {stage}" class:heading={line.heading} data-pending={stage} aria-label="{t.yourMessage}, {told}">
  <div class="gutter">
    {#if line.heading}<Avatar {name} colour={chat.me?.colour ?? ""} avatar={chat.me?.avatar} picture={chat.me?.picture} />{/if}
  </div>
  <div class="content clipped">
    {#if line.heading}<p class="head"><strong dir="auto">{name}</strong></p>{/if}
    <div class="text" dir="auto">
      {#if line.pending.kind === "deletion"}<em>{t.deletingMessage}</em>{:else}<Markup
          text={line.text}
          mentions={mentionsOf(line.pending)}
          groups={groupsOf(line.pending.body)}
        />{/if}
    </div>
    {#if files.length}
      <Files {files}>
        {#snippet over(file)}
          {@const upload = uploads.find((one) => one.id === file.id)}
          {#if upload && !upload.file}<UploadProgress
              {upload}
              refusal={upload.code && whyRefused(upload.code)}
              isWaiting={stage === "waiting"}
              isPicture={kindOf(file) === "picture" || kindOf(file) === "video"}
              onremove={() => chat.rookery.files.remove(local, upload.id)}
            />{/if}
        {/snippet}
      </Files>
    {/if}
    {#if isFailed}
      <!-- The server forgets files that are not sent for a day. Sending again uploads them again. -->
      <div class="ask" role="alert">
        <Icon name="warn" size={16} />
        <span class="tiny">
          {stage === "failed" ? t.notSentBecause(why) : rejection ? `${rejection} ${words.mayBeStored}` : t.maybeSent}
        </span>
        {#if !room?.archived && (stage === "unknown" || !isFinal(line.pending.code) || (uploads.length && !refused))}<button
            class="button small"
            type="button"
            onclick={() => chat.rookery.retry(local)}
          >
            {t.sendAgain}
          </button>{/if}
        {#if mayRewrite && intent}<button class="button small" type="button" onclick={() => rewrite(intent)}>{t.edit}</button>{/if}
        <button class="button small danger" type="button" onclick={() => chat.rookery.discard(local)}>{t.discard}</button>
      </div>
    {:else if delay}
      <p class="soft tiny wait"><Icon name="clock" size={13} />{delay}</p>
    {/if}
    {#if line.pending.unsaved && (isFailed || delay || isSlow)}<p class="tiny unsaved" role="alert">{t.onlyInThisTab}</p>{/if}
  </div>
</article>

<style>
  article {
    display: grid;
    grid-template-columns: var(--gutter) minmax(0, 1fr);
    column-gap: var(--s3);
    padding: var(--message-gap) var(--s4) var(--message-gap) 0;
    line-height: var(--leading);
  }
  article.heading {
    padding-top: var(--group-gap);
  }
  .gutter {
    --avatar: var(--author);
    display: flex;
    justify-content: flex-end;
  }
  .head {
    line-height: var(--name-leading);
    margin-bottom: 1px;
  }
  .head strong {
    font-weight: 650;
  }
  .text {
    max-width: var(--measure);
  }
  .waiting .text,
  .queued .text,
  .saving .text,
  .sent .text,
  .locating .text {
    color: var(--soft);
  }
  .wait {
    display: flex;
    align-items: center;
    gap: var(--s1);
  }
  .ask span {
    max-width: calc(100% - 16px - var(--s2));
    overflow-wrap: anywhere;
  }
  .unsaved {
    color: var(--warn);
  }
  .ask {
    display: flex;
    align-items: center;
    flex-wrap: wrap;
    gap: var(--s2);
    padding: var(--s1) 0;
    color: var(--danger);
  }
</style>
