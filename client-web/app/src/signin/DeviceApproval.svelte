<script lang="ts">
  import type { DeviceRequest } from "@rookery/sdk/signin";
  import { onMount, untrack } from "svelte";
  import Field from "../integrations/Field.svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { reason } from "../lib/errors/reasons.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";
  import Confirmation from "./Confirmation.svelte";
  import { credentials } from "./methods.svelte.js";
  import { Proof } from "./proof.svelte.js";
  import { codeOf } from "./reasons.js";

  /** The page on which a user lets another program sign in to their account. `given`: the code in the URL. */
  let { given }: { given: string | undefined } = $props();
  let typed = $state(untrack(() => given ?? ""));
  /** As the program shows it. */
  const code = $derived(
    typed
      .toUpperCase()
      .replace(/[^A-Z\d]/g, "")
      .replace(/^.{4}(?=.)/, "$&-"),
  );
  let request = $state.raw<DeviceRequest>();
  let outcome = $state<"approved" | "denied">();
  const attempt = new Attempt();
  const proof = new Proof("if refused");
  const why = (error: unknown) =>
    ({ not_found: words.unknownDeviceCode, rate_limited: words.tooManyCodes })[codeOf(error)] ?? reason(error);

  const lookUp = async () => (request = await credentials.deviceRequest(code));
  onMount(() => void (given && attempt.run(lookUp)));

  const approve = attempt.submit(async () => {
    if (await proof.run((password) => credentials.approveDevice(code, password))) outcome = "approved";
  });
  const deny = () =>
    attempt.run(async () => {
      await credentials.denyDevice(code);
      outcome = "denied";
    });
</script>

<Entrance title={words.deviceTitle} lead={outcome ? "" : words.deviceLead(isolated(chat.me?.display_name ?? ""))}>
  {#if outcome}<p class="outcome" role="status" tabindex="-1" {@attach (text) => text.focus()}>{words.deviceOutcomes[outcome]}</p>
  {:else if request}
    <form class="form" onsubmit={approve}>
      <p class="code" translate="no" dir="ltr">{code}</p>
      <dl>
        <dt>{words.deviceName}</dt>
        <dd><bdi>{request.label || t.aDevice}</bdi></dd>
        <dt>{words.deviceAddress}</dt>
        <dd>{request.address}</dd>
        <dt>{words.deviceAsked}</dt>
        <dd>{moment(request.created_at)}</dd>
      </dl>
      <p class="note warn">{words.deviceWarning}</p>
      <Confirmation {proof} />
      <Failure error={attempt.failure} {why} />
      <div class="line">
        <button class="button grow" type="button" disabled={attempt.busy} onclick={deny}>{words.deny}</button>
        <button class="button primary grow" disabled={attempt.busy}>{words.approve}</button>
      </div>
    </form>
  {:else}
    <form class="form" onsubmit={attempt.submit(lookUp)}>
      <Field
        label={words.deviceCode}
        help={words.deviceCodeHelp}
        required
        pattern=".*[A-Za-z].*"
        maxlength={32}
        dir="ltr"
        autocapitalize="characters"
        spellcheck="false"
        bind:value={typed}
        {@attach (field) => void (given || field.focus())}
      />
      <Failure error={attempt.failure} {why} />
      <button class="button primary" disabled={attempt.busy}>{attempt.busy ? t.moment : t.goOn}</button>
    </form>
  {/if}
  <button class="link" type="button" onclick={() => router.replace("#/")}>{t.backToYourRooms}</button>
</Entrance>

<style>
  .outcome {
    text-align: center;
  }
  .outcome:focus {
    outline: none;
  }
  .code {
    font: 600 var(--text-xxl) var(--mono);
    letter-spacing: 0.06em;
    text-align: center;
  }
  dl {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: var(--s1) var(--s4);
    margin: 0;
    font-size: var(--text-m);
  }
  dt {
    color: var(--soft);
  }
  dd {
    margin: 0;
    overflow-wrap: anywhere;
  }
  .warn {
    background: var(--warn-wash);
    color: var(--warn);
  }
  .link {
    font-size: var(--text-m);
  }
</style>
