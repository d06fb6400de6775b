<script lang="ts">
  import { untrack } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { rerunOnWaking } from "../lib/state/awake.js";
  import Icon from "../parts/Icon.svelte";
  import { words } from "../texts/calls.js";
  import { callLinkIn } from "./calllinks.js";
  import { callService } from "./calls.js";

  /** `call`: that field of a message's body. It gets a button only if it leads to the present meeting service. */
  let { call, stop }: { call: unknown; stop: 0 | -1 } = $props();
  const href = $derived(callLinkIn(call, callService.value?.call_url));
  const isOnline = $derived(chat.link.state === "ready");
  /** A reconnect causes no further request. */
  let isLoaded = false;

  $effect(() => {
    rerunOnWaking();
    if (isOnline && !isLoaded)
      untrack(() => callService.load()).then(
        () => (isLoaded = true),
        () => {},
      );
  });
</script>

{#if href}<a class="button primary" {href} target="_blank" rel="noopener noreferrer" tabindex={stop}>
    <Icon name="call" size={16} />{words.join}
  </a>{/if}

<style>
  a {
    margin: var(--s1) 0;
  }
</style>
