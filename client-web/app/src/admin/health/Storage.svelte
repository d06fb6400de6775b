<script lang="ts">
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { moment } from "../../lib/settings/language.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import { api } from "../api.js";
  import { size, whyRefused } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import Group from "../parts/Group.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words } from "../texts/health.js";
  import Meter from "./Meter.svelte";

  // Measuring reads every account, so only the first measurement starts by itself.
  const loaded = new Loaded(() => api.storage().then((last) => (last.measured_at ? last : api.measureStorage())));
  const attempt = new Attempt();
  const measure = () => attempt.run(async () => (loaded.value = await api.measureStorage()));
</script>

<Group title={words.storage} help={loaded.value?.measured_at ? words.measuredAt(moment(loaded.value.measured_at)) : ""}>
  {#snippet actions()}<button class="button" type="button" disabled={!loaded.value || attempt.busy} onclick={measure}>
      {attempt.busy ? words.measuring : words.measure}
    </button>{/snippet}
  <Failure error={attempt.failure} why={whyRefused} />
  <WhenLoaded {loaded}>
    {#snippet children({ files, bytes, largest })}
      {#if files}
        <ul class="card rows">
          <li>
            <p class="grow title">{words.total}</p>
            <p class="amount">{size(bytes)} <span class="soft">· {words.files(files)}</span></p>
          </li>
          {#each largest as one (one.user.id)}
            <li>
              <PersonLabel user={one.user} isLink />
              <p class="amount">
                {size(one.bytes)} <span class="soft">· {words.files(one.files)}</span><Meter share={one.bytes / bytes} />
              </p>
            </li>
          {/each}
        </ul>
      {:else}<p class="card empty">{words.noFiles}</p>{/if}
    {/snippet}
  </WhenLoaded>
</Group>

<style>
  .amount {
    flex: 0 0 40%;
    font-size: var(--text-m);
    text-align: end;
  }
</style>
