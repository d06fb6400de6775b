<script lang="ts">
  import { Refusal } from "@rookery/sdk";
  import { onMount } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { router } from "../lib/navigation/route.svelte.js";
  import Entrance from "../parts/Entrance.svelte";
  import Failure from "../parts/Failure.svelte";
  import RegistrationForm from "../RegistrationForm.svelte";
  import { setupTexts as words } from "../texts/setup.js";
  import Command from "./Command.svelte";
  import Steps from "./Steps.svelte";

  /** Checks the setup link, and creates the administrator's account with it. */
  let { token }: { token: string } = $props();
  let link = $state<"valid" | "dead">();
  const attempt = new Attempt();
  const isSignedIn = $derived(chat.phase === "ready");

  const check = () =>
    attempt.run(async () => {
      try {
        await chat.rookery.auth.checkSetup(token);
        link = "valid";
      } catch (error) {
        if (!(error instanceof Refusal && ["invite_invalid", "invalid"].includes(error.code))) throw error;
        link = "dead";
      }
    });
  onMount(() => void check());

  // The administrator has opened the link once more, and continues where they were.
  $effect(() => {
    if (link === "dead" && chat.permissions.administration === "full") router.replace("#/");
  });
</script>

{#if link === "dead"}
  <Entrance title={words.dead} lead={words.deadWhy} wide>
    <Command help={words.deadHelp} command="rookery admin setup-link" />
    <a class="button" href="#/">{isSignedIn ? t.backToYourRooms : t.signIn}</a>
  </Entrance>
{:else if link && isSignedIn}
  <Entrance title={words.title} lead={words.signedIn(isolated(chat.me?.display_name ?? ""))} wide>
    <Command help={words.appointHelp} command="rookery admin appoint {chat.me?.name}" />
    <a class="button" href="#/">{t.backToYourRooms}</a>
  </Entrance>
{:else if link}
  <Entrance title={words.title} lead={words.accountLead} wide>
    <Steps current={0} />
    <RegistrationForm link={{ setup_token: token }} ondead={() => (link = "dead")} />
  </Entrance>
{:else}
  <Entrance title={words.title} waiting={!attempt.failure} wide>
    <Failure error={attempt.failure} />
    <button class="button primary" type="button" onclick={check}>{t.tryAgain}</button>
  </Entrance>
{/if}
