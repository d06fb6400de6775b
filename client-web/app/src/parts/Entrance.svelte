<script lang="ts">
  import type { Snippet } from "svelte";
  import Logo from "./Logo.svelte";

  /** A page with one card under the server's logo. `lead`: a sentence under the title. `waiting`: nothing is shown yet. */
  let {
    title,
    lead = "",
    waiting = false,
    wide = false,
    children,
  }: { title: string; lead?: string; waiting?: boolean; wide?: boolean; children: Snippet } = $props();
</script>

<main>
  <div class="card" class:waiting class:wide>
    <header>
      <Logo size={52} />
      <h1>{title}</h1>
      {#if lead}<p class="soft">{lead}</p>{/if}
    </header>
    {@render children()}
  </div>
</main>

<style>
  main {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    place-items: center;
    height: 100%;
    padding: var(--s5);
    overflow-y: auto;
    background: var(--side);
  }
  .card {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s5);
    width: min(420px, 100%);
    padding: var(--s6);
    border: 1px solid var(--line);
    border-radius: 16px;
    background: var(--page);
  }
  .wide {
    width: min(500px, 100%);
  }
  .waiting {
    visibility: hidden;
  }
  header {
    display: grid;
    justify-items: center;
    gap: var(--s1);
    text-align: center;
    overflow-wrap: anywhere;
  }
  h1 {
    margin-top: var(--s2);
  }
  p {
    text-wrap: balance;
  }
  @media (max-width: 480px) {
    main {
      padding: 0;
      background: var(--page);
    }
    .card {
      width: 100%;
      border: 0;
      padding: var(--s5);
    }
  }
</style>
