<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import AvatarField from "../dialogs/AvatarField.svelte";
  import { chat } from "../lib/chat.svelte.js";

  const { bots } = chat.rookery.rest;

  /** Buttons that change the picture of a bot, also of that of a webhook or command. */
  let { bot }: { bot: Id } = $props();

  async function save(picture: Blob | null) {
    await (picture ? bots.setAvatar(bot, picture) : bots.removeAvatar(bot));
    await chat.rookery.people.refresh(bot);
  }
</script>

<AvatarField isSet={!!chat.profile(bot)?.avatar} onsave={save} />
