<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";
  import PeopleSearch from "../parts/PeopleSearch.svelte";
  import { directoryTexts as words } from "../texts/directory.js";

  let { onclose }: { onclose: () => void } = $props();
  const attempt = new Attempt(() => onclose());
</script>

<Dialog title={words.directory} {onclose} wide>
  <PeopleSearch act={t.message} everybody onchoose={(profile) => attempt.run(async () => void (await chat.writeTo(profile)))} />
  <Failure error={attempt.failure} />
</Dialog>
