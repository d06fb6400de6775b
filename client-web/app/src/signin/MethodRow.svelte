<script lang="ts">
  /** A way to sign in, with the button that changes it. `label`: the button's whole name, if `act` alone is ambiguous. */
  let {
    name,
    detail,
    act,
    label,
    isDangerous = false,
    onclick,
  }: {
    name: string;
    detail: string;
    act?: string | undefined;
    label?: string;
    isDangerous?: boolean;
    onclick: () => void;
  } = $props();
</script>

<li class="line">
  <span class="grow"><bdi>{name}</bdi><span class="soft tiny">{detail}</span></span>
  {#if act}<button class="button small" class:danger={isDangerous} type="button" aria-label={label} {onclick}>{act}</button>{/if}
</li>

<style>
  li {
    padding: 0.3rem 0;
    overflow-wrap: anywhere;
  }
  .soft {
    display: block;
  }
</style>
