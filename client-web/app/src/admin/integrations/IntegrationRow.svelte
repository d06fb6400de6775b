<script lang="ts">
  import { Attempt } from "../../lib/errors/attempt.svelte.js";
  import { isolated } from "../../lib/markup/direction.js";
  import { t } from "../../lib/settings/language.svelte.js";
  import Failure from "../../parts/Failure.svelte";
  import { integrationTexts } from "../../texts/integrations.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { nameOf, roomNameOf, whyRefused } from "../format.js";
  import AdminIcon from "../parts/AdminIcon.svelte";
  import type { Integration } from "../resources.js";
  import { words } from "../texts/integrations.js";

  let { integration, onchange }: { integration: Integration; onchange: (integration: Integration) => void } = $props();
  const { kind, owner, room, switched_off, paused, exempt = false, state: hookState = "active", failures } = $derived(integration);
  const name = $derived(isolated(kind === "command" ? integration.name.replace(/^\/?/, "/") : integration.name));
  const about = $derived(
    [words.kinds[kind], room && words.inRoom(roomNameOf(room)), owner && t.ownedBy(nameOf(owner))].filter(Boolean).join(" · "),
  );
  const trouble = $derived(
    hookState !== "active" ? integrationTexts.states[hookState] : failures ? integrationTexts.failing(failures) : "",
  );
  const act = $derived(switched_off ? words.switchOn : words.switchOff);
  const id = $props.id();
  const attempt = new Attempt();

  /** The switch moves only when the server has agreed. */
  function toggleExemption(event: Event) {
    event.preventDefault();
    if (attempt.busy) return;
    const changed = { ...integration, exempt: !exempt, ...(owner?.suspended && { paused: exempt }) };
    void attempt.run(() => api.exemptIntegration(changed.id, changed.exempt).then(() => onchange(changed)));
  }

  function ask() {
    const changed = { ...integration, switched_off: !switched_off };
    admin.ask({
      title: switched_off ? words.askOn(name) : words.askOff(name),
      effects: switched_off ? [words.onEffect] : [words.offEffects[kind], words.onlyAdministrators],
      act,
      isDangerous: !switched_off,
      async run() {
        await api.switchIntegration(changed.id, changed.switched_off);
        onchange(changed);
        return changed.switched_off ? words.isOff(name) : words.isOn(name);
      },
    });
  }
</script>

<li>
  <span class="emblem"><AdminIcon name={kind} /></span>
  <div class="grow" {id}>
    <p class="line wrap">
      <span class="title" id="{id}-name">{name}</span>{#if switched_off}<span class="tag danger">{words.off}</span>{:else if paused}<span
          class="tag warn"
        >
          {words.paused}
        </span>{/if}
    </p>
    <p class="help">{about}</p>
    {#if trouble && !switched_off}<p class="trouble">{trouble}</p>{/if}
    {#if paused && !switched_off}<p class="trouble">{words.pausedWhy}</p>{/if}
    {#if kind !== "incoming_webhook" && owner && !owner.bot && !owner.disabled}
      <label class="choice help">
        <input type="checkbox" role="switch" checked={exempt} aria-describedby="{id}-name" onclick={toggleExemption} />{words.exempt}
      </label>
    {/if}
    <Failure error={attempt.failure} why={whyRefused} />
  </div>
  <button class="button small" class:danger={!switched_off} type="button" aria-describedby={id} onclick={ask}>{act}</button>
</li>

<style>
  .line {
    row-gap: 0;
  }
  label {
    padding-block: var(--s1);
  }
  .trouble {
    color: var(--warn);
    font-size: var(--text-m);
  }
</style>
