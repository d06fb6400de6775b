<script lang="ts">
  import Icon, { type IconName } from "../parts/Icon.svelte";

  let {
    icon,
    text,
    isDangerous = false,
    run,
    onclose,
  }: { icon: IconName; text: string; isDangerous?: boolean; run: () => unknown; onclose: () => void } = $props();

  // The menu closes last: afterwards it has no subject.
  function onclick() {
    run();
    onclose();
  }
</script>

<button class="item" class:danger={isDangerous} role="menuitem" type="button" {onclick}>
  <Icon name={icon} /><span class="cut">{text}</span>
</button>
