<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/signin.js";

  /** `onchanged`: the other devices were signed out. */
  let { onchanged }: { onchanged: () => Promise<void> } = $props();
  let oldPassword = $state("");
  let newPassword = $state("");
  const attempt = new Attempt();

  const change = attempt.submit(async () => {
    if (chat.encryption && !(await chat.encryption.mayChangePassword())) return;
    await chat.rookery.rest.changePassword(oldPassword, newPassword);
    oldPassword = newPassword = "";
    await onchanged();
    attempt.told = words.passwordChanged;
  });
</script>

<details class="part">
  <summary>{words.changePassword}</summary>
  <form class="form" onsubmit={change}>
    <input class="unseen" type="text" autocomplete="username" value={chat.me?.name} tabindex="-1" aria-hidden="true" readonly />
    <div class="field">
      <label for="old-password">{words.currentPassword}</label><input
        class="input"
        id="old-password"
        type="password"
        autocomplete="current-password"
        required
        bind:value={oldPassword}
      />
    </div>
    <div class="field">
      <label for="new-password">{t.newPassword}</label><input
        class="input"
        id="new-password"
        type="password"
        autocomplete="new-password"
        required
        minlength="8"
        maxlength="256"
        bind:value={newPassword}
      />
    </div>
    <div class="line end"><button class="button">{words.change}</button></div>
  </form>
</details>
<p role="status" class="tiny">{attempt.told}</p>
<Failure error={attempt.failure} />

<style>
  p:empty {
    display: none;
  }
  summary {
    font-weight: 650;
    cursor: pointer;
  }
  form {
    margin-top: 0.8rem;
  }
</style>
