<script lang="ts">
  import { minuteOf, timeOf } from "../lib/notifications/choices.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { notifications } from "../lib/notifications/notifications.svelte.js";
  import { testNotifications, type Finding } from "../lib/notifications/selftest.js";
  import { chooseSound, wantsSound } from "../lib/notifications/sound.js";
  import { words } from "../texts/attention.js";
  import QuietDays from "./QuietDays.svelte";

  const NIGHT = { from: 22 * 60, until: 7 * 60 };
  const NONE = { from: 0, until: 0 };
  const id = $props.id();
  let refused = $state(false);
  let findings = $state.raw<Finding[]>([]);
  const { from, until } = $derived(notifications.quiet);

  async function enable(event: Event & { currentTarget: HTMLInputElement }) {
    const box = event.currentTarget;
    const wanted = box.checked;
    box.checked = await notifications.enable(wanted);
    refused = wanted && !box.checked;
  }

  function change(what: "from" | "until", time: string) {
    // Null while the field is incomplete.
    const minute = minuteOf(time);
    if (minute !== null) notifications.changeQuiet({ from, until, [what]: minute });
  }

  async function test() {
    findings = [];
    findings = await testNotifications();
  }
</script>

<section class="form part" aria-labelledby="{id}-title">
  <h3 id="{id}-title">{t.notifications}</h3>
  <label class="line"><input type="checkbox" checked={notifications.on} onchange={enable} />{t.notifyHere}</label>
  {#if refused}<p class="note danger" role="alert">{t.notAllowed}</p>{/if}
  <label class="line">
    <input type="checkbox" checked={wantsSound()} onchange={(event) => chooseSound(event.currentTarget.checked)} />{words.playSound}
  </label>
  <label class="line">
    <input
      type="checkbox"
      checked={notifications.showText}
      onchange={(event) => notifications.changeShowText(event.currentTarget.checked)}
    />{t.showText}
  </label>
  <label class="line">
    <input
      type="checkbox"
      checked={from !== until}
      onchange={(event) => notifications.changeQuiet(event.currentTarget.checked ? NIGHT : NONE)}
    />{t.quietHours}
  </label>
  {#if from !== until}
    <div class="line">
      <div class="field">
        <label for="{id}-from">{t.quietFrom}</label><input
          class="input"
          id="{id}-from"
          type="time"
          value={timeOf(from)}
          onchange={(event) => change("from", event.currentTarget.value)}
        />
      </div>
      <div class="field">
        <label for="{id}-until">{t.quietUntil}</label><input
          class="input"
          id="{id}-until"
          type="time"
          value={timeOf(until)}
          onchange={(event) => change("until", event.currentTarget.value)}
        />
      </div>
    </div>
  {/if}
  {#if notifications.quietDays !== undefined}<QuietDays />{/if}
  <div>
    <button class="button" type="button" onclick={test}>{words.test}</button>
    <div role="status">
      {#each findings as finding (finding)}<p class="note finding" class:danger={finding !== "shown"}>{words.findings[finding]}</p>{/each}
    </div>
  </div>
</section>

<style>
  .finding {
    margin-top: var(--s2);
  }
</style>
