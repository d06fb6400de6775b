<script lang="ts">
  import type { Id } from "@rookery/sdk";
  import AvatarField from "../dialogs/AvatarField.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { bots } from "./api.js";

  /** Buttons that change the picture of a bot, also of that of a webhook or command. */
  let { bot }: { bot: Id } = $props();

  async function save(picture: Blob | null) {
    await bots.setAvatar(bot, picture);
    await chat.rookery.people.refresh(bot);
  }
</script>

<AvatarField isSet={!!chat.profile(bot)?.avatar} onsave={save} />
