<script lang="ts">
  import { moment } from "../../lib/settings/language.svelte.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import { fullNameOf } from "../format.js";
  import { Paged } from "../paged.js";
  import Group from "../parts/Group.svelte";
  import PagedList from "../parts/PagedList.svelte";
  import PersonLabel from "../parts/PersonLabel.svelte";
  import type { UnclaimedAccount, UnclaimedCounts } from "../resources.js";
  import { words } from "../texts/invitations.js";

  /** The people who have not taken over their imported accounts. `canMail`: the server has a mail server. */
  let { canMail }: { canMail: boolean } = $props();
  const list = new Paged<UnclaimedAccount>(({ user }) => user.id);
  let counts = $state.raw<UnclaimedCounts>();

  $effect(() => list.show(async (cursor) => (counts = await api.unclaimed(cursor))));

  export const reload = () => list.reload();

  const stateOf = ({ email, mailed_at, link_expires_at }: UnclaimedAccount) =>
    [email ?? words.noAddress, mailed_at ? words.mailedAt(moment(mailed_at)) : link_expires_at ? words.linkOfOperator : words.noLink].join(
      " · ",
    );

  const askMail = (effect: string, one?: UnclaimedAccount) =>
    admin.ask({
      title: one ? words.mailLink : words.mailLinks,
      effects: [effect, words.mailEffect],
      act: one ? words.mailLink : words.mailLinks,
      async run() {
        const { items } = await api.mailClaimLinks(one && [one.user.id]);
        list.reload();
        const count = (wanted: string) => items.filter(({ outcome }) => outcome === wanted).length;
        return words.linksMailed(count("mailed"), count("rate_limited"), count("no_address"));
      },
    });
</script>

{#if counts?.total || list.state.failure}
  <Group title={words.unclaimed(counts?.total ?? 0)} help={canMail ? words.unclaimedHelp : words.unclaimedWithoutMail}>
    {#snippet actions()}
      {#if canMail && counts?.not_mailed}
        {@const { not_mailed } = counts}
        <button class="button" type="button" onclick={() => askMail(words.mailAllEffect(not_mailed))}>{words.mailLinks}</button>
      {/if}
    {/snippet}
    <PagedList {list} empty="">
      {#snippet children(accounts)}
        <ul class="card rows">
          {#each accounts as account (account.user.id)}
            <li class="wrap">
              <div class="grow" id="unclaimed-{account.user.id}">
                <PersonLabel user={account.user} isLink />
                <p class="help">{stateOf(account)}</p>
              </div>
              {#if canMail && account.email}
                <button
                  class="button small"
                  type="button"
                  aria-describedby="unclaimed-{account.user.id}"
                  onclick={() => askMail(words.mailOneEffect(fullNameOf(account.user), account.email!), account)}
                >
                  {words.mailLink}
                </button>
              {/if}
            </li>
          {/each}
        </ul>
      {/snippet}
    </PagedList>
  </Group>
{/if}

<style>
  .help {
    overflow-wrap: anywhere;
  }
</style>
