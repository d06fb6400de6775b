<script lang="ts">
  import type { Profile } from "@rookery/sdk";
  import type { SignInMethods } from "@rookery/sdk/signin";
  import { isolated } from "../../lib/markup/direction.js";
  import { chat } from "../../lib/chat.svelte.js";
  import { isActive } from "../../lib/people/profiles.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf } from "../format.js";
  import { Loaded } from "../loaded.svelte.js";
  import ActionRow from "../parts/ActionRow.svelte";
  import Group from "../parts/Group.svelte";
  import WhenLoaded from "../parts/WhenLoaded.svelte";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/sso.js";

  /** How a person signs in. `reload` loads their account again, whose devices may have changed. */
  let { user, reload }: { user: Profile; reload: () => Promise<void> } = $props();
  const loaded = new Loaded(() => api.signInMethods(user.id));

  const factorsOf = ({ totp, passkeys, recovery_codes }: SignInMethods): string =>
    [passkeys.length && words.passkeys(passkeys.length), totp && words.app, words.codes(recovery_codes)].filter(Boolean).join(" · ");
  const changed = (notice: string) => Promise.all([loaded.load(), reload()]).then(() => notice);

  const askReset = () =>
    admin.ask({
      title: words.askReset(fullNameOf(user)),
      effects: words.resetEffects,
      act: words.reset,
      isDangerous: true,
      needsPassword: true,
      run: (password) => api.resetSecondFactor(user.id, password).then(() => changed(words.wasReset)),
    });
  const askUnlink = () =>
    admin.ask({
      title: words.askUnlink(fullNameOf(user)),
      effects: words.unlinkEffects,
      act: words.unlink,
      isDangerous: true,
      needsPassword: true,
      run: (password) => api.unlink(user.id, password).then(() => changed(words.wasUnlinked)),
    });
  const askSuspend = () =>
    admin.ask({
      title: words.askSuspend(fullNameOf(user)),
      effects: words.suspendEffects,
      act: words.suspend,
      isDangerous: true,
      run: () => api.suspend(user.id).then(() => changed(words.wasSuspended)),
    });
</script>

{#snippet fact(title: string, help: string)}<li>
    <div>
      <p class="title">{title}</p>
      <p class="help">{help}</p>
    </div>
  </li>{/snippet}

<Group title={words.waysIn}>
  <WhenLoaded {loaded}>
    {#snippet children(methods)}
      <ul class="card rows">
        {#if methods.identities.length}
          <ActionRow
            title={common.sections.sso}
            help={words.linkedTo(
              methods.identities.map(({ label, account }) => isolated(account ? `${label} (${account})` : label)).join(", "),
            )}
            act={words.unlink}
            isDangerous
            onclick={askUnlink}
          />
          {#if isActive(user) && user.id !== chat.me?.id}<ActionRow
              title={words.suspension}
              help={words.suspensionHelp}
              act={words.suspend}
              isDangerous
              onclick={askSuspend}
            />{/if}
        {:else}{@render fact(words.password, methods.password ? words.hasPassword : words.noPassword)}{/if}
        {#if methods.totp || methods.passkeys.length}<ActionRow
            title={words.secondFactor}
            help={factorsOf(methods)}
            act={words.reset}
            isDangerous
            onclick={askReset}
          />
        {:else if methods.password}{@render fact(
            words.secondFactor,
            methods.second_factor_required ? words.noFactorYet : words.noFactor,
          )}{/if}
      </ul>
    {/snippet}
  </WhenLoaded>
</Group>
