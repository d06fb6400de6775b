<script lang="ts">
  import { untrack } from "svelte";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Avatar from "../parts/Avatar.svelte";
  import Failure from "../parts/Failure.svelte";
  import AvatarField from "./AvatarField.svelte";
  import ReceiptSettings from "./ReceiptSettings.svelte";

  const { rest, auth } = chat.rookery;
  let name = $state(untrack(() => chat.me?.display_name ?? ""));
  let colour = $state(untrack(() => chat.me?.colour ?? "#336699"));
  const attempt = new Attempt();

  const save = attempt.submit(async () => {
    auth.profileChanged(await rest.changeMe({ display_name: name.trim(), colour }));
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
    <div class="field grow"><label for="display-name">{t.displayName}</label><input class="input" id="display-name" bind:value={name} required maxlength="64" autocomplete="nickname" /></div>
    <div class="field"><label for="colour">{t.colour}</label><input class="input colour" id="colour" type="color" bind:value={colour} /></div>
  </div>
  <Failure error={attempt.failure} />
  <div class="line"><p role="status" class="grow tiny">{attempt.told}</p><button class="button primary" disabled={!name.trim()}>{t.save}</button></div>
</form>
<ReceiptSettings />

<style>
  .who { gap: var(--s4); }
  .pair { display: flex; gap: var(--s3); align-items: flex-end; }
  .colour { width: 4rem; padding: var(--s1); }
</style>
