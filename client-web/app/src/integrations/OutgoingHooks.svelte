<script lang="ts">
  import { HOOK_EVENTS, type HookEvent, type HookFormat, type Id, type OutgoingHook } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { withChoice } from "../lib/input/choices.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { moment, t, wholeMoment } from "../lib/settings/language.svelte.js";
  import { integrationTexts as words } from "../texts/integrations.js";
  import Field from "./Field.svelte";
  import { Listing } from "./listing.svelte.js";
  import Secret from "./Secret.svelte";
  import SecretField from "./SecretField.svelte";
  import Section from "./Section.svelte";

  const { outgoingHooks } = chat.rookery.rest;

  let { room }: { room: Id } = $props();
  /** The server does not announce deliveries. */
  const LOAD_EVERY_MS = 3_000;
  const id = $props.id();
  const listing = new Listing(
    () => outgoingHooks.list(room),
    ({ id }) => id,
  );
  /** Those that the server has generated in this dialog. */
  let secrets = $state.raw<Record<Id, string>>({});
  let url = $state("");
  let existingSecret = $state("");
  let events = $state<HookEvent[]>(["message", "reply"]);
  let format = $state<HookFormat>("rookery");
  /** Slack's format has only messages. */
  const offered: readonly HookEvent[] = $derived(
    format === "slack" ? HOOK_EVENTS.filter((kind) => kind === "message" || kind === "reply") : HOOK_EVENTS,
  );
  const chosen = $derived(events.filter((kind) => offered.includes(kind)));

  onMount(() => {
    let isLoading = false;
    const timer = setInterval(() => {
      if (isLoading || listing.busy || !listing.items?.length || document.visibilityState !== "visible") return;
      isLoading = true;
      void listing
        .load()
        .catch(() => {})
        .then(() => (isLoading = false));
    }, LOAD_EVERY_MS);
    return () => clearInterval(timer);
  });

  async function create() {
    const secret = existingSecret.trim();
    const hook = await outgoingHooks.create(room, { url: url.trim(), events: chosen, format, ...(secret && { secret }) });
    if (!secret) secrets = { ...secrets, [hook.id]: hook.secret };
    listing.include(hook);
    url = existingSecret = "";
  }

  const resume = ({ id }: OutgoingHook) =>
    listing.change(async () => {
      await outgoingHooks.resume(room, id);
      listing.told = words.resumed;
    });
  const remove = ({ id, host }: OutgoingHook) =>
    (listing.question = {
      title: words.askDelete(host),
      text: words.askDeleteOutgoingWhy,
      act: t.delete,
      work: () => outgoingHooks.delete(room, id),
    });
  const isSuccess = (status = 0) => status >= 200 && status < 300;
</script>

<Section
  title={words.outgoing}
  help={words.outgoingHelp}
  add={words.newOutgoing}
  {listing}
  isComplete={!!url.trim() && chosen.length > 0}
  oncreate={create}
>
  {#snippet item(hook)}
    {@const secret = secrets[hook.id]}
    {@const isWell = hook.state === "active" && !hook.failures}
    <div>
      <strong dir="ltr">{hook.url ?? hook.host}</strong>
      <p class="soft tiny">
        {hook.events.map((kind) => words.events[kind as HookEvent] ?? kind).join(", ")} · {words.format}: {words.formats[hook.format] ??
          hook.format}
      </p>
      <p class="soft tiny">{words.madeBy(isolated(chat.name(hook.created_by)), moment(hook.created_at))}</p>
    </div>
    {#if hook.switched_off}<p class="note danger">{words.switchedOff}</p>
    {:else}<p class="state" class:well={isWell} class:ended={hook.state !== "active"}>
        {hook.state === "active" && hook.failures ? words.failing(hook.failures) : (words.states[hook.state] ?? hook.state)}
      </p>{/if}
    {#if secret}<Secret values={[{ label: words.secret, value: secret, help: words.outgoingSecretHelp }]} />{/if}
    {#if hook.deliveries?.length}
      <details>
        <summary>{words.deliveries}</summary>
        <table>
          <thead><tr><th>{words.time}</th><th>{words.entry}</th><th>{words.answer}</th></tr></thead>
          <tbody>
            {#each hook.deliveries as { seq, at, status, answer }}
              <tr>
                <td><time datetime={new Date(at).toISOString()} title={wholeMoment(at)}>{moment(at)}</time></td><td class="seq">{seq}</td>
                <td><strong class:failed={!isSuccess(status)}>{status ?? words.noAnswer}</strong> <bdi>{answer}</bdi></td>
              </tr>
            {/each}
          </tbody>
        </table>
      </details>
    {:else if hook.url}<p class="soft tiny">{words.noDeliveries}</p>{/if}
    <div class="actions">
      {#if !isWell && !hook.switched_off && hook.created_by === chat.me?.id}<button
          class="button small"
          type="button"
          aria-label="{words.resume}: {hook.host}"
          onclick={() => resume(hook)}
        >
          {words.resume}
        </button>{/if}
      <button class="button small danger" type="button" aria-label="{t.delete}: {hook.host}" onclick={() => remove(hook)}>
        {t.delete}
      </button>
    </div>
  {/snippet}
  {#snippet fields()}
    <Field label={words.receiver} help={words.receiverHelp} bind:value={url} required type="url" placeholder="https://" />
    <div class="field">
      <label for="{id}-format">{words.format}</label>
      <select class="input" id="{id}-format" bind:value={format}>
        {#each Object.entries(words.formats) as [value, name] (value)}<option {value}>{name}</option>{/each}
      </select>
    </div>
    <fieldset>
      <legend>{words.whatToSend}</legend>
      <div class="events">
        {#each offered as kind (kind)}<label class="check">
            <input
              type="checkbox"
              value={kind}
              bind:checked={() => events.includes(kind), (isOn) => (events = withChoice(HOOK_EVENTS, events, kind, isOn))}
            />{words.events[kind]}
          </label>{/each}
      </div>
    </fieldset>
    <SecretField bind:value={existingSecret} />
  {/snippet}
</Section>

<style>
  strong {
    font-weight: 600;
  }
  .state,
  details {
    font-size: var(--text-m);
  }
  .state::before {
    content: "";
    display: inline-block;
    width: 8px;
    height: 8px;
    margin-inline-end: var(--s2);
    border-radius: 50%;
    background: var(--away);
  }
  .well::before {
    background: var(--online);
  }
  .ended::before {
    background: var(--danger);
  }
  .events {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(8.5rem, 1fr));
    column-gap: var(--s2);
  }
  table {
    width: 100%;
    margin-top: var(--s1);
    border-collapse: collapse;
    font-size: var(--text-s);
  }
  th,
  td {
    padding: var(--s1) var(--s2) var(--s1) 0;
    border-top: 1px solid var(--line);
    text-align: start;
    vertical-align: top;
  }
  th,
  .seq,
  time {
    overflow-wrap: normal;
  }
  th {
    color: var(--soft);
    font-weight: 550;
  }
  th:last-child {
    width: 55%;
  }
  .failed {
    color: var(--danger);
  }
</style>
