<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { roomHref, router } from "../lib/navigation/route.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import { roomTexts } from "../texts/rooms.js";

  let { onclose }: { onclose: () => void } = $props();
  let name = $state("");
  let topic = $state("");
  let visibility = $state<"public" | "private">("public");
  let wholeHistory = $state(true);
  let encrypts = $state(false);
  const attempt = new Attempt(() => onclose());

  const submit = attempt.submit(async () => {
    if (encrypts) await chat.rookery.encryption();
    const room = await chat.rookery.rest.createRoom({
      name: name.trim(),
      visibility,
      history: wholeHistory ? "all" : "since_joined",
      ...(topic.trim() && { topic: topic.trim() }),
    });
    chat.rookery.learnRoom({ head: 1, unread: 0, read_seq: 1, ...room, role: "owner" });
    router.go(roomHref(room.id));
    if (encrypts) chat.encryption?.offer(room.id);
  });
</script>

<Dialog title={t.createRoom} {onclose}>
  <form class="form" onsubmit={submit}>
    <div class="field">
      <label for="room-name">{t.name}</label>
      <!-- svelte-ignore a11y_autofocus -->
      <input class="input" id="room-name" bind:value={name} required maxlength="64" autocomplete="off" autofocus />
    </div>
    <div class="field">
      <label for="room-topic">{t.topic} <span class="soft">{t.optional}</span></label>
      <input class="input" id="room-topic" bind:value={topic} maxlength="256" autocomplete="off" />
    </div>
    <fieldset>
      <legend>{t.visibility}</legend>
      <label>
        <input type="radio" bind:group={visibility} value="public" disabled={encrypts} /><span>
          <strong>{t.public}</strong><br /><span class="soft tiny">{roomTexts.publicHelp}</span>
        </span>
      </label>
      <label>
        <input type="radio" bind:group={visibility} value="private" /><span>
          <strong>{t.private}</strong><br /><span class="soft tiny">{roomTexts.privateHelp}</span>
        </span>
      </label>
    </fieldset>
    <label class="check"><input type="checkbox" bind:checked={wholeHistory} /><span>{roomTexts.newMembersRead}</span></label>
    <label class="check">
      <input type="checkbox" bind:checked={encrypts} onchange={() => (visibility = "private")} /><span>{t.encrypt}</span>
    </label>
    <Failure error={attempt.failure} />
    <div class="line end">
      <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
      <button class="button primary" disabled={attempt.busy || !name.trim()}>{t.create}</button>
    </div>
  </form>
</Dialog>

<style>
  fieldset {
    display: grid;
    gap: 0.4rem;
    margin: 0;
    padding: 0;
    border: 0;
  }
  legend {
    margin-bottom: 0.3rem;
    padding: 0;
    font-size: 0.87rem;
    font-weight: 550;
  }
  fieldset label {
    display: flex;
    gap: 0.7rem;
    align-items: flex-start;
    padding: 0.6rem 0.8rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    cursor: pointer;
  }
  fieldset label:has(:checked) {
    border-color: var(--accent);
    background: var(--accent-wash);
  }
  input[type="radio"],
  input[type="checkbox"] {
    margin-top: 0.3rem;
  }
  .check {
    display: flex;
    gap: 0.6rem;
    cursor: pointer;
  }
</style>
