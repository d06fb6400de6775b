<script lang="ts">
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { save } from "../lib/files/download.js";
  import { server } from "../lib/page/place.js";
  import Failure from "../parts/Failure.svelte";
  import { words } from "../texts/archives.js";

  /** Downloads the user's profile, messages and files. */
  let hasBegun = $state(false);
  const attempt = new Attempt(() => (hasBegun = true));

  const download = () =>
    attempt.run(async () => {
      hasBegun = false;
      const { url } = await chat.rookery.auth.request<{ url: string }>("POST", "/v1/me/export");
      save(new URL(server + url, location.href).href, "rookery-export.zip");
    });
</script>

<section class="form part" aria-labelledby="own-data">
  <h3 id="own-data">{words.ownData}</h3>
  <p class="soft tiny">{words.ownDataHelp}</p>
  <div class="line"><button class="button" type="button" onclick={() => attempt.busy || download()}>{words.download}</button></div>
  {#if hasBegun}<p class="note" role="status">{words.downloadBegun}</p>{/if}
  <Failure error={attempt.failure} />
</section>
