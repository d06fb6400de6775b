<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon, { type IconName } from "../parts/Icon.svelte";
  import Popover from "../parts/Popover.svelte";

  /** Lets the user choose files. On a touch screen, it asks first whether from the camera, the pictures or all files. */
  let { disabled, onfiles }: { disabled: boolean; onfiles: (files: File[]) => void } = $props();

  const touch = matchMedia("(pointer: coarse)").matches;
  const sources: { name: string; icon: IconName; accept: string; capture?: string }[] = $derived([
    { name: t.camera, icon: "camera", accept: "image/*", capture: "environment" },
    { name: t.gallery, icon: "picture", accept: "image/*,video/*" },
    { name: t.files(1), icon: "file", accept: "" },
  ]);
  let menu = $state<HTMLElement | null>(null);
  let input: HTMLInputElement;

  function choose(accept = "", capture?: string) {
    menu = null;
    input.accept = accept;
    if (capture) input.setAttribute("capture", capture);
    else input.removeAttribute("capture");
    input.click();
  }

  function onchange() {
    const files = [...(input.files ?? [])];
    // The same file can be chosen again.
    input.value = "";
    onfiles(files);
  }
</script>

<input type="file" multiple hidden bind:this={input} {onchange} />
<button
  class="icon-button"
  type="button"
  {disabled}
  aria-label={t.attach}
  title={t.attach}
  aria-haspopup={touch ? "menu" : undefined}
  aria-expanded={touch ? !!menu : undefined}
  onclick={(event) => {
    if (!touch) choose();
    else menu = menu ? null : event.currentTarget;
  }}
>
  <Icon name="attach" />
</button>
{#if menu}
  <Popover anchor={menu} label={t.attach} onclose={() => (menu = null)}>
    {#each sources as { name, icon, accept, capture } (icon)}<button
        class="item"
        role="menuitem"
        type="button"
        onclick={() => choose(accept, capture)}
      >
        <Icon name={icon} />{name}
      </button>{/each}
  </Popover>
{/if}
