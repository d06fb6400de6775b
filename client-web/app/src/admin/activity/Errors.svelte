<script lang="ts">
  import { moment } from "../../lib/settings/language.svelte.js";
  import { api } from "../api.js";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words } from "../texts/activity.js";
  import { words as health } from "../texts/health.js";

  const loaded = new Loaded(api.health);
</script>

<WhenLoaded {loaded}>
  {#snippet children({ servers })}
    {#each servers as { name, answered, errors }}
      <Group title={name ?? health.thisServer}>
        {#if errors.length}
          <ul class="card rows">
            {#each errors.toSorted((a, b) => b.at - a.at) as { level, message, source, times, at }}
              <li>
                <div class="grow">
                  <p lang="en">{message}</p>
                  <p class="help">{words.happened(times, moment(at))} · {source}</p>
                </div>
                <span class="tag {level === 'error' ? 'danger' : 'warn'}">{words.levels[level]}</span>
              </li>
            {/each}
          </ul>
        {:else}<p class="card empty">{answered ? words.noErrors : health.noResponse}</p>{/if}
      </Group>
    {/each}
  {/snippet}
</WhenLoaded>
