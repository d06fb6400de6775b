<script lang="ts">
  import type { NewServerInvite } from "@rookery/sdk";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { welcomeTexts as words } from "../texts/welcome.js";
  import TeamLink from "./TeamLink.svelte";

  let { onclose }: { onclose: () => void } = $props();
  let invite = $state.raw<NewServerInvite>();
  const attempt = new Attempt();
  const create = () => attempt.run(async () => (invite = await chat.rookery.rest.createServerInvite()));
</script>

<Dialog title={t.inviteColleagues} {onclose}>
  <p class="soft">{words.linkHelp(isolated(chat.serverName))}</p>
  {#if invite}<TeamLink {invite} />
  {:else}
    <Failure error={attempt.failure} />
    <div class="line end">
      <button class="button primary" type="button" disabled={attempt.busy} onclick={create}>{t.createLink}</button>
    </div>
  {/if}
</Dialog>
