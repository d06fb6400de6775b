<script lang="ts">
  import { t } from "../../lib/settings/language.svelte.js";
  import { number, size } from "../format.js";
  import type { ServerHealth } from "../resources.js";
  import { words } from "../texts/health.js";
  import Meter from "./Meter.svelte";

  let { servers }: { servers: ServerHealth[] } = $props();
</script>

<table class="card folding" aria-label={words.servers}>
  <thead>
    <tr>
      <th class="name">{words.server}</th><th class="numeric">{t.rooms}</th><th class="numeric">{words.connections}</th><th class="name">
        {words.disks}
      </th>
    </tr>
  </thead>
  <tbody>
    {#each servers as server}
      <tr>
        <th scope="row">
          <p class="line wrap">
            <span class="title">{server.name ?? words.thisServer}</span>
            {#if server.answered}<span class="tag {server.state === 'ready' ? 'accent' : 'warn'}">
                {words.states[server.state] ?? server.state}
              </span>
            {:else}<span class="tag danger">{words.noResponse}</span>{/if}
          </p>
          <p class="soft tiny">{server.version}{server.name && server.this ? ` · ${words.thisServer}` : ""}</p>
        </th>
        <td class="numeric" data-label={t.rooms}>{server.answered ? number(server.rooms) : "–"}</td>
        <td class="numeric" data-label={words.connections}>{server.answered ? number(server.connections) : "–"}</td>
        <td class="disks">
          {#each server.disks as { folder, free_bytes, size_bytes } (folder)}
            <p class="tiny">
              {words.free(words.folders[folder], size(free_bytes), size(size_bytes))}<Meter share={1 - free_bytes / size_bytes} />
            </p>
          {/each}
        </td>
      </tr>
    {/each}
  </tbody>
</table>

<style>
  .name {
    width: 34%;
  }
  .disks {
    flex-basis: 100%;
  }
  .disks p {
    margin-block: var(--s1) var(--s2);
  }
</style>
