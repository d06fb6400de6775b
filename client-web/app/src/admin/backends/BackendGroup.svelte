<script lang="ts">
  import { isolated } from "../../lib/markup/direction.js";
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { date } from "../format.js";
  import AdminIcon from "../parts/AdminIcon.svelte";
  import Group from "../parts/Group.svelte";
  import type { ApiKey, Backend } from "../resources.js";
  import { words } from "../texts/backends.js";
  import BackendStaff from "./BackendStaff.svelte";

  /** One backend, with its keys, its staff, and the state of its hooks. */
  let { backend, onnewkey, reload }: { backend: Backend; onnewkey: (replaced?: ApiKey) => void; reload: () => Promise<void> } = $props();
  const { name, display_name, keys, webhook, message_hook: hook } = $derived(backend);
  const facts = $derived([
    name,
    webhook ? words.webhookWorks(webhook.host) : words.noWebhook,
    ...(hook ? [words.messageHook(hook.host)] : []),
  ]);
  const hasHooks = $derived(Boolean(webhook ?? hook));
  const id = $props.id();

  const askRevoke = (key: ApiKey) =>
    admin.ask({
      title: words.askRevoke(isolated(display_name)),
      effects: [...words.revokeEffects, ...(hasHooks ? [words.hooksPause] : [])],
      act: t.revoke,
      isDangerous: true,
      run: () =>
        api
          .revokeKey(name, key.id)
          .then(reload)
          .then(() => words.revoked),
    });
  const askDeleteHooks = () =>
    admin.ask({
      title: words.askDeleteHooks(isolated(display_name)),
      effects: words.deleteHooksEffects,
      act: words.deleteHooks,
      isDangerous: true,
      run: () =>
        api
          .deleteBackendHooks(name)
          .then(reload)
          .then(() => words.hooksDeleted),
    });
</script>

<Group title={display_name} help={facts.join(" · ")}>
  {#snippet actions()}
    {#if hasHooks}<button class="button small danger" type="button" onclick={askDeleteHooks}>{words.deleteHooks}</button>{/if}
    <button class="button small" type="button" onclick={() => onnewkey()}>{words.addKey}</button>
  {/snippet}
  {#if webhook && !webhook.host}<p class="note warn">{words.webhookPaused}</p>
  {:else if webhook?.failures}<p class="note warn">
      {words.webhookFails(webhook.host, webhook.failures)} <bdi>{webhook.last_error}</bdi>
    </p>{/if}
  {#if hook && !hook.host}<p class="note warn">{words.messageHookPaused}</p>
  {:else if hook?.last_error}<p class="note warn">{words.messageHookFailed(hook.host)} <bdi>{hook.last_error}</bdi></p>{/if}
  {#if keys.length}
    <ul class="card rows">
      {#each keys as key (key.id)}
        <li>
          <span class="emblem"><AdminIcon name="key" /></span>
          <div class="grow" id="{id}-{key.id}">
            <p class="line wrap">
              <code>{key.id}</code>{#if key.expires_at}<span class="tag warn">{words.expires(moment(key.expires_at))}</span>{/if}
            </p>
            <p class="help">{words.created(date(key.created_at))} · {key.scopes.join(", ")}</p>
          </div>
          <div class="line buttons">
            {#if !key.expires_at}<button class="button small" type="button" aria-describedby="{id}-{key.id}" onclick={() => onnewkey(key)}>
                {words.replace}
              </button>{/if}
            <button class="button small danger" type="button" aria-describedby="{id}-{key.id}" onclick={() => askRevoke(key)}>
              {t.revoke}
            </button>
          </div>
        </li>
      {/each}
    </ul>
  {:else}<p class="card empty">{words.noKeys}</p>{/if}
  <BackendStaff {backend} {reload} />
</Group>

<style>
  .buttons {
    grid-column: 2;
  }
  .wrap .tag {
    flex: initial;
    white-space: normal;
  }
</style>
