<script lang="ts">
  /** A command for the server's shell, under a sentence that says what it does. */
  let { help, command }: { help: string; command: string } = $props();
</script>

<div>
  <p>{help}</p>
  <code>{command}</code>
</div>

<style>
  code {
    display: block;
    margin-top: var(--s2);
    padding: var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--code);
    font: var(--text-m) var(--mono);
    -webkit-user-select: all;
    user-select: all;
  }
</style>
