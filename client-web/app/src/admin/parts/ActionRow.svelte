<script lang="ts">
  /** A line of a list of actions: what the action is for, and its button. */
  let {
    title,
    help,
    act,
    isDangerous = false,
    disabled = false,
    onclick,
  }: {
    title: string;
    help: string;
    act: string;
    isDangerous?: boolean;
    disabled?: boolean;
    onclick: () => void;
  } = $props();
  const id = $props.id();
</script>

<li class="wrap">
  <div>
    <p class="title">{title}</p>
    <p class="help" {id}>{help}</p>
  </div>
  <button class="button" class:danger={isDangerous} type="button" aria-describedby={id} {disabled} {onclick}>{act}</button>
</li>

<style>
  div {
    flex: 1 1 16rem;
  }
</style>
