<script lang="ts">
  import type { NewServerInvite } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { account } from "../lib/storage/account.js";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import { setupTexts as words } from "../texts/setup.js";
  import TeamLink from "../welcome/TeamLink.svelte";
  import AccountStep from "./AccountStep.svelte";
  import Command from "./Command.svelte";
  import ServerForm from "./ServerForm.svelte";
  import { loadSettings, type ServerSettings } from "./settings.js";
  import Steps from "./Steps.svelte";

  /** `token`: that of the setup link. Without it, the administrator is signed in, and the other two steps follow. */
  let { token }: { token: string | undefined } = $props();

  /** Keeps the last step over a reload: the server shows a link only once. */
  const LAST_STEP = "setup";
  let settings = $state.raw<ServerSettings>();
  let last = $state.raw<{ invite?: NewServerInvite } | null>(null);
  const loading = new Attempt();

  const load = () =>
    loading.run(async () => {
      last = account.get(LAST_STEP) as typeof last;
      settings = await loadSettings();
    });
  const isAdministrator = $derived(chat.permissions.administration === "full");
  $effect(() => {
    if (!token && isAdministrator) void load();
    else if (!token) router.replace("#/");
  });
  onMount(() => () => account.set(LAST_STEP, null));

  async function saved(changed: ServerSettings) {
    last = changed.registration === "closed" ? {} : { invite: await chat.rookery.rest.createServerInvite() };
    account.set(LAST_STEP, last);
  }

  function finish() {
    const room = settings?.default_rooms[0];
    router.replace(room ? roomHref(room.id) : "#/");
  }
</script>

{#if token}{#key token}<AccountStep {token} />{/key}
{:else if !settings}
  <Entrance title={words.title} waiting={!loading.failure} wide>
    <Failure error={loading.failure} />
    <button class="button primary" type="button" onclick={load}>{t.tryAgain}</button>
  </Entrance>
{:else if !last}
  <Entrance title={words.serverTitle} lead={words.serverLead} wide>
    <Steps current={1} />
    <ServerForm {settings} onsaved={saved} />
  </Entrance>
{:else}
  <Entrance title={last.invite ? words.teamTitle : words.readyTitle} lead={last.invite ? words.teamLead : ""} wide>
    <Steps current={2} />
    {#if last.invite}<TeamLink invite={last.invite} />{:else}<Command
        help={words.closedHelp}
        command="rookery admin create-user NAME"
      />{/if}
    <button class="button primary" type="button" onclick={finish}>{words.finish}</button>
  </Entrance>
{/if}
