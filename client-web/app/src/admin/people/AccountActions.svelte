<script lang="ts">
  import Secret from "../../integrations/Secret.svelte";
  import Dialog from "../../parts/Dialog.svelte";
  import type { Profile } from "@rookery/sdk";
  import { chat } from "../../lib/chat.svelte.js";
  import { moment, t } from "../../lib/settings/language.svelte.js";
  import { hasUserName, isActive } from "../../lib/people/profiles.js";
  import type { Password } from "../../signin/proof.svelte.js";
  import { admin, type Question } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf, nameOf, roomNameOf } from "../format.js";
  import WorkingSecrets from "../integrations/WorkingSecrets.svelte";
  import ActionDialog from "../parts/ActionDialog.svelte";
  import ActionRow from "../parts/ActionRow.svelte";
  import ChoosePerson from "../parts/ChoosePerson.svelte";
  import Group from "../parts/Group.svelte";
  import LinkDialog from "../parts/LinkDialog.svelte";
  import type { Account, HandOver, RoomName, WorkingSecret } from "../resources.js";
  import { words as common } from "../texts/common.js";
  import { words } from "../texts/people.js";
  import RenameDialog from "./RenameDialog.svelte";

  let { account, reload }: { account: Account; reload: () => Promise<void> } = $props();
  const { user } = $derived(account);
  const name = $derived(fullNameOf(user));
  const isSelf = $derived(user.id === chat.me?.id);
  const isAdministrator = $derived(account.administration === "full");
  let dialog = $state<"rename" | "recipient" | null>(null);
  let link = $state.raw<{ url: string; expires_at: number } | null>(null);
  let recipient = $state.raw<Profile | null>(null);
  let replacesSecrets = $state(true);
  /** The rooms that the last hand-over has left out. */
  let skipped = $state.raw<RoomName[]>([]);
  /** What the user can still use after the last hand-over, or since they were disabled. */
  let secrets = $state.raw<WorkingSecret[]>([]);
  /** The incoming webhooks that the last hand-over has given new URLs. */
  let renewed = $state.raw<HandOver["renewed"]>([]);
  let secretList = $state<HTMLElement>();
  $effect(() => {
    if (secrets.length) secretList?.scrollIntoView({ block: "nearest" });
  });

  /** Asks, and shows the account as the action has left it. */
  const ask = (question: Question) =>
    admin.ask({ ...question, run: (password) => question.run(password).then((notice) => reload().then(() => notice)) });

  const askResetLink = () =>
    admin.ask({
      title: words.askResetLink(name),
      effects: words.resetLinkEffects,
      act: t.createLink,
      needsPassword: true,
      run: async (password) => void (link = await api.createResetLink(user.id, password)),
    });
  const askSignOut = () =>
    ask({
      title: words.askSignOut(name),
      effects: words.signOutEffects,
      act: t.signOut,
      isDangerous: true,
      run: () => api.signOut(user.id).then(() => words.signedOut),
    });
  const askAppoint = () =>
    ask({
      title: words.askAppoint(name),
      effects: words.appointEffects,
      act: words.appoint,
      needsPassword: true,
      run: (password) => api.setRole(user.id, true, password).then(() => words.appointed),
    });
  // Without the role, the account can't be loaded again.
  const askRemoveRole = () =>
    (isSelf ? admin.ask : ask)({
      title: words.askRemoveRole(name),
      effects: [isSelf ? words.removeOwnRoleEffect : words.removeRoleEffect],
      act: words.removeRole,
      isDangerous: true,
      needsPassword: true,
      run: (password) => api.setRole(user.id, false, password).then(() => words.roleRemoved),
    });
  const askRestrict = () =>
    ask({
      title: words.askRestrict(name),
      effects: words.restrictEffects,
      act: words.restrict,
      run: () => api.setGuest(user.id, true).then(() => words.restricted),
    });
  const askUnrestrict = () =>
    ask({
      title: words.askUnrestrict(name),
      effects: [words.unrestrictEffect],
      act: words.unrestrict,
      run: () => api.setGuest(user.id, false).then(() => words.unrestricted),
    });
  const askHandOver = (to: Profile) => ([recipient, replacesSecrets] = [to, true]);
  const askDisable = () =>
    ask({
      title: words.askDisable(name),
      effects: words.disableEffects,
      act: words.disable,
      isDangerous: true,
      run: () =>
        api
          .disable(user.id)
          .then(loadSecrets)
          .then(() => words.wasDisabled),
    });
  const askEnable = () =>
    ask({
      title: words.askEnable(name),
      effects: [user.suspended ? words.liftEffect : words.enableEffect],
      act: words.enable,
      run: () => api.enable(user.id).then(() => words.wasEnabled),
    });
  const askErase = () =>
    ask({
      title: words.askErase(name),
      effects: words.eraseEffects,
      act: words.erase,
      isDangerous: true,
      needsPassword: true,
      run: (password) => api.erase(user.id, password).then(() => words.wasErased),
    });

  /** The account is disabled even if this fails, and Health has the same list. */
  async function loadSecrets(): Promise<void> {
    const health = await api.health().catch(() => null);
    secrets = health?.working_secrets.filter(({ holder }) => holder?.id === user.id) ?? secrets;
  }

  async function handOver(password: Password): Promise<string> {
    const result = await api.handOver(user.id, recipient!.id, replacesSecrets, password);
    [skipped, secrets, renewed] = [result.skipped, result.working_secrets, result.renewed ?? []];
    await reload();
    return words.handedOver(result.rooms, result.bots, result.webhooks);
  }
</script>

<!-- A backend names its users, and signs them in. -->
{#if hasUserName(user)}
  <Group title={common.manage}>
    <ul class="card rows">
      <ActionRow {...words.rows.names} act={words.rename} onclick={() => (dialog = "rename")} />
      {#if !user.disabled}
        {#if !isSelf}
          <ActionRow {...words.rows.password} act={words.createResetLink} onclick={askResetLink} />
          <ActionRow {...words.rows.devices} act={t.signOutEverywhere} onclick={askSignOut} />
        {/if}
        {#if !user.guest}<ActionRow
            {...words.rows.role}
            act={isAdministrator ? words.removeRole : words.appoint}
            onclick={isAdministrator ? askRemoveRole : askAppoint}
          />{/if}
        {#if !account.administration}<ActionRow
            {...words.rows.guest}
            act={user.guest ? words.unrestrict : words.restrict}
            onclick={user.guest ? askUnrestrict : askRestrict}
          />{/if}
      {/if}
    </ul>
  </Group>
{/if}
<Group title={words.leaving}>
  <ul class="card rows">
    {#if hasUserName(user)}<ActionRow {...words.rows.handOver} act={words.handOver} onclick={() => (dialog = "recipient")} />{/if}
    {#if !isSelf}
      {#if user.suspended}<ActionRow {...words.rows.suspension} act={words.enable} onclick={askEnable} />{/if}
      <ActionRow
        {...words.rows.access}
        act={user.disabled ? words.enable : words.disable}
        isDangerous={!user.disabled}
        onclick={user.disabled ? askEnable : askDisable}
      />
      <ActionRow {...words.rows.erase} act={words.erase} isDangerous onclick={askErase} />
    {/if}
  </ul>
  {#if skipped.length}<p class="note warn" role="alert">{words.skipped(skipped.map(roomNameOf).join(", "))}</p>{/if}
</Group>
<div bind:this={secretList}>
  <WorkingSecrets {secrets} onended={({ id }) => (secrets = secrets.filter(({ integration }) => integration.id !== id))} />
</div>

{#if dialog === "rename"}<RenameDialog {user} {reload} onclose={() => (dialog = null)} />{/if}
{#if dialog === "recipient"}
  <ChoosePerson
    title={words.chooseRecipient}
    accepts={(one) => one.id !== user.id && isActive(one)}
    onchoose={askHandOver}
    onclose={() => (dialog = null)}
  />
{:else if recipient}
  <ActionDialog
    title={words.askHandOver(name, fullNameOf(recipient))}
    effects={words.handOverEffects(nameOf(recipient))}
    act={words.handOver}
    needsPassword
    run={handOver}
    onclose={() => (recipient = null)}
  >
    <label class="choice">
      <input type="checkbox" bind:checked={replacesSecrets} />
      <span>{words.replaceSecrets}<small>{replacesSecrets ? words.secretsReplaced : words.secretsKept}</small></span>
    </label>
  </ActionDialog>
{/if}
{#if renewed?.length && !recipient}
  <Dialog title={words.newUrls} onclose={() => (renewed = [])} wide>
    <Secret values={renewed.map(({ name, url }) => ({ label: name, value: url, help: words.newUrlHelp }))} />
    <div class="line end"><button class="button primary" type="button" onclick={() => (renewed = [])}>{t.goOn}</button></div>
  </Dialog>
{/if}
<!-- After the question has closed, which takes the keyboard back to its button. -->
{#if link && !admin.question}
  <LinkDialog
    title={words.resetLinkFor(name)}
    label={words.resetLink}
    url={link.url}
    help={words.resetLinkHelp(moment(link.expires_at))}
    onclose={() => (link = null)}
  />
{/if}
