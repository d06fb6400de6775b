<script lang="ts">
  import Secret from "../../integrations/Secret.svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import { server } from "../../lib/page/place.js";
  import Code from "../../parts/Code.svelte";
  import Dialog from "../../parts/Dialog.svelte";
  import { words } from "../texts/backends.js";

  /** Shows a new key, which the server never returns again, and how to use it. */
  let { name, key, onclose }: { name: string; key: string; onclose: () => void } = $props();

  const url = server || location.origin;
  const inBackend = `import { Backend } from "@rookery/sdk/backend";
const chat = new Backend("${url}", process.env.ROOKERY_KEY);
await chat.putRoom("order-17", { members: [user.id] });
const token = await chat.token(user.id, { name: user.name });`;
  const inPage = `<script type="module" src="${url}/embed/chat.js"><\/script>
<rookery-chat room="order-17" token-url="/chat-token"></rookery-chat>`;
</script>

<Dialog title={words.keyOf(name)} {onclose} wide>
  <Secret values={[{ label: words.key, value: key, help: words.keyHelp }]} />
  <div>
    <p class="help">{words.inBackend}</p>
    <Code text={inBackend} language="" stop={0} />
  </div>
  <div>
    <p class="help">{words.inPage}</p>
    <Code text={inPage} language="" stop={0} />
  </div>
  <div class="line end"><button class="button primary" type="button" onclick={onclose}>{t.goOn}</button></div>
</Dialog>
