<script lang="ts">
  import { onMount, untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { showLocalTime, showsLocalTime } from "../lib/people/timezone.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { deviceZone } from "../lib/time/zone.js";
  import { settingsTexts as words } from "../texts/settings.js";
  import Avatar from "../parts/Avatar.svelte";
  import Failure from "../parts/Failure.svelte";
  import AvatarField from "./AvatarField.svelte";
  import ReceiptSettings from "./ReceiptSettings.svelte";

  const { rest, auth } = chat.rookery;
  let name = $state(untrack(() => chat.me?.display_name ?? ""));
  let colour = $state(untrack(() => chat.me?.colour ?? "#336699"));
  let hasLocalTime = $state(showsLocalTime());
  let title = $state("");
  /** The session's profile has no title. Undefined until it is loaded. */
  let savedTitle = $state<string>();
  const attempt = new Attempt();

  onMount(
    () =>
      void rest.me().then(
        (me) => {
          savedTitle = title = me.title ?? "";
          chat.rookery.auth.profileChanged(me);
        },
        () => {},
      ),
  );

  const save = attempt.submit(async () => {
    const [wanted, wantsTime] = [title.trim(), hasLocalTime];
    const hasNewTitle = savedTitle !== undefined && wanted !== savedTitle;
    const me = await rest.changeMe({
      display_name: name.trim(),
      colour,
      ...(hasNewTitle && { title: wanted }),
      ...(wantsTime !== showsLocalTime() && { time_zone: wantsTime ? deviceZone() : "" }),
    });
    showLocalTime(wantsTime);
    auth.profileChanged(me);
    if (hasNewTitle) savedTitle = me.title ?? "";
    attempt.told = t.saved;
  });
</script>

<form class="form part" onsubmit={save}>
  <h3>{t.profile}</h3>
  <div class="line who">
    <Avatar {name} {colour} avatar={chat.me?.avatar} size="large" />
    <div class="grow">
      <p class="soft">@{chat.me?.name}</p>
      {#if chat.me?.email}<p class="soft tiny">{chat.me.email}</p>{/if}
      <AvatarField isSet={!!chat.me?.avatar} onsave={(picture) => chat.rookery.setAvatar(picture)} />
    </div>
  </div>
  <div class="pair">
    <div class="field grow">
      <label for="display-name">{t.displayName}</label><input
        class="input"
        id="display-name"
        bind:value={name}
        required
        maxlength="64"
        autocomplete="nickname"
      />
    </div>
    <div class="field">
      <label for="colour">{t.colour}</label><input class="input colour" id="colour" type="color" bind:value={colour} />
    </div>
  </div>
  {#if !chat.me?.external}
    <div class="field">
      <label for="job-title">{words.jobTitle}</label>
      <input
        class="input"
        id="job-title"
        bind:value={title}
        disabled={savedTitle === undefined}
        maxlength="64"
        dir="auto"
        autocomplete="organization-title"
      />
    </div>
    <label class="line"><input type="checkbox" bind:checked={hasLocalTime} />{words.showLocalTime}</label>
  {/if}
  <Failure error={attempt.failure} />
  <div class="line">
    <p role="status" class="grow tiny">{attempt.told}</p>
    <button class="button primary" disabled={!name.trim()}>{t.save}</button>
  </div>
</form>
<ReceiptSettings />

<style>
  .who {
    gap: var(--s4);
  }
  .pair {
    display: flex;
    gap: var(--s3);
    align-items: flex-end;
  }
  .colour {
    width: 4rem;
    padding: var(--s1);
  }
</style>
