<script lang="ts">
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { chat } from "../../lib/chat.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import { api } from "../api.js";
  import { whyRefused } from "../format.js";
  import { words } from "../texts/health.js";

  let to = $state(chat.me?.email ?? "");
  const attempt = new Attempt();

  async function send() {
    const recipient = to;
    await api.testMail(recipient);
    attempt.told = words.mailAccepted(recipient);
  }
</script>

<form class="card padded stack" onsubmit={attempt.submit(send)}>
  <div class="line wrap">
    <input class="input" type="email" required aria-label={words.recipient} placeholder={words.recipient} bind:value={to} />
    <button class="button" disabled={attempt.busy}>{words.sendTestMail}</button>
  </div>
  <p class={attempt.told ? "note" : "unseen"} role="status">{attempt.told}</p>
  <Failure error={attempt.failure} why={whyRefused} />
</form>

<style>
  input {
    flex: 1 1 14rem;
    width: auto;
  }
</style>
