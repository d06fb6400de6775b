<script lang="ts">
  import type { ListedRoom, Member, Role } from "@rookery/sdk";
  import { onMount, untrack } from "svelte";
  import BanDialog from "../dialogs/BanDialog.svelte";
  import ConfirmDialog from "../dialogs/ConfirmDialog.svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { fold } from "../lib/search/fold.js";
  import { language, LAST_TIME, moment, t } from "../lib/settings/language.svelte.js";
  import { layer } from "../lib/navigation/layers.js";
  import { FixedOrder } from "../lib/input/order.js";
  import { reason } from "../lib/errors/reasons.js";
  import { Scroller } from "../lib/timeline/scroller.svelte.js";
  import { MemberList } from "../lib/people/memberlist.svelte.js";
  import { hasText } from "../lib/people/memberships.js";
  import { watchUsers } from "../lib/people/watch.svelte.js";
  import { mayInvite } from "../lib/rooms/permissions.js";
  import Avatar from "../parts/Avatar.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Icon from "../parts/Icon.svelte";
  import NewsCount from "../parts/NewsCount.svelte";
  import Popover from "../parts/Popover.svelte";
  import WithoutOwner from "../parts/WithoutOwner.svelte";
  import { memberTexts } from "../texts/members.js";

  let { room, onclose, oninvite }: { room: ListedRoom; onclose: () => void; oninvite: () => void } = $props();

  type Line = { key: string; type: "heading"; text: string } | { key: string; type: "member"; member: Member };
  const RANK: Record<Role, number> = { member: 0, admin: 1, owner: 2 };
  /** A room of up to so many members is loaded at once, and sorted as a whole. */
  const SORTED = 300;
  /** A search on the server waits for the next key for this long. */
  const PAUSE_MS = 200;
  /** The number of members of a large room is requested this long after a change. */
  const COUNT_MS = 3_000;

  let text = $state("");
  /** In a large room, the list shows either members or banned people. */
  let showsBanned = $state(false);
  let menu = $state.raw<{ member: Member; anchor: HTMLElement } | null>(null);
  let asking = $state.raw<{ member: Member; act: "kick" | "ban" | "owner" } | null>(null);
  let seen = $state.raw<string[]>([]);
  const { rest } = chat.rookery;
  const admin = $derived(room.role === "admin" || room.role === "owner");
  const rank = $derived(RANK[room.role ?? "member"]);
  const mayRule = (member: Member) => admin && member.user.id !== chat.me?.id && (rank > RANK[member.role] || room.role === "owner");

  const compare = $derived(new Intl.Collator(language.locale, { sensitivity: "base", numeric: true }).compare);
  /** The pointer is in the list, which stands still meanwhile. */
  let isHeld = $state(false);
  const order = new FixedOrder<Member>(({ user }) => user.id);
  const byRank = (a: Member, b: Member) => RANK[b.role] - RANK[a.role] || compare(a.user.display_name, b.user.display_name);

  const roomId = $derived(room.id);
  const isLarge = $derived(!!roomId && untrack(() => (room.member_count ?? 0) > SORTED));
  const wanted = $derived(fold(text.trim().replace(/^@/, "")));
  const all = $derived(new MemberList(roomId, "joined", "", byRank));
  /** What the server searches for. */
  const searched = $derived(isLarge || all.hasMore ? wanted : "");
  const listed = $derived(
    searched || (admin && showsBanned) ? new MemberList(roomId, admin && showsBanned ? "banned" : "joined", searched, byRank) : all,
  );
  const banned = $derived(admin && !isLarge ? new MemberList(roomId, "banned", "", byRank) : null);
  const failure = $derived(listed.failure ?? banned?.failure);
  const unfinished = $derived([listed, banned].find((list) => list && !list.isLoading && (list.hasMore || list.failure)));
  $effect(() => all.start(isLarge ? 1 : SORTED));
  $effect(() => banned?.start(SORTED));
  $effect(() => (listed === all ? undefined : listed.start(1, PAUSE_MS)));

  const sorted = $derived.by(() => {
    if (!isHeld && !menu) order.reset();
    return order.of(isLarge ? listed.members : [...listed.members].sort(byRank));
  });
  const lines = $derived.by((): Line[] => {
    const fits = (member: Member) => hasText(member, wanted);
    const out = banned?.members.filter(fits) ?? [];
    const line = (member: Member): Line => ({ key: member.state + member.user.id, type: "member", member });
    return [
      ...sorted.filter(fits).map(line),
      ...(out.length ? [{ key: "banned", type: "heading", text: t.banned } as const, ...out.map(line)] : []),
    ];
  });

  let [box, before, rows, after] = [null, null, null, null] as unknown as HTMLElement[];
  const scroller = new Scroller<Line>({
    home: "start",
    estimate: (line) => (line.type === "heading" ? 36 : 44),
    steady: () => true,
    moved: () => {
      const users = scroller.rendered.flatMap((line) =>
        line.type === "member" && line.member.state === "joined" ? [line.member.user.id] : [],
      );
      if (users.join() !== seen.join()) seen = users;
      if (box!.scrollTop > 0 && scroller.rendered.at(-1)?.key === lines.at(-1)?.key && !failure) void unfinished?.more();
    },
  });
  onMount(() => scroller.attach(box!, before!, rows!, after!));
  onMount(() => layer(() => onclose()));
  $effect(() => {
    const current = lines;
    const frame = requestAnimationFrame(() => scroller.update(current, 0, [], false, current.length ? undefined : "start"));
    return () => cancelAnimationFrame(frame);
  });
  watchUsers(() => seen);

  let counting: ReturnType<typeof setTimeout> | undefined;
  $effect(() => {
    if (!all.changes.length || all.isComplete) return;
    counting ??= setTimeout(() => {
      counting = undefined;
      rest.room(roomId).then(
        (now) => chat.learnRoomNow(now),
        () => {},
      );
    }, COUNT_MS);
  });
  onMount(() => () => clearTimeout(counting));

  async function act(work: () => Promise<unknown>) {
    try {
      // Begins before the menu closes: it reads the member from there.
      const working = work();
      menu = asking = null;
      await working;
      // Otherwise the change arrives as an entry.
      if (room.durability === "ephemeral" || !chat.timelines.get(roomId)?.live)
        for (const list of new Set([all, listed, banned])) void list?.reload();
    } catch (error) {
      chat.tellError(error);
    }
  }
  const isMuted = (member: Member): boolean => (member.muted_until ?? 0) > Date.now();
  const muteOf = ({ muted_until: until }: Member): string =>
    until! > LAST_TIME ? memberTexts.mutedWithoutEnd : memberTexts.mutedUntil(moment(until!));
</script>

<aside aria-label={t.memberList}>
  <header>
    <h2 class="grow">
      {t.memberList}
      <span class="soft">
        {(all.isComplete ? all.members.length : (room.member_count ?? all.members.length)).toLocaleString(language.locale)}
      </span>
    </h2>
    {#if mayInvite(room) && !chat.isRestricted}<button
        class="icon-button"
        type="button"
        aria-label={t.invitePeople}
        title={t.invitePeople}
        onclick={oninvite}
      >
        <Icon name="invite" />
      </button>{/if}
    <button class="icon-button" type="button" aria-label={memberTexts.closeMembers} title={t.close} onclick={onclose}>
      <Icon name="close" />
    </button>
    <NewsCount />
  </header>
  <div class="search">
    <input
      class="input"
      type="search"
      aria-label={memberTexts.searchMembers}
      placeholder={memberTexts.searchMembers}
      bind:value={text}
      autocomplete="off"
      spellcheck="false"
    />
  </div>
  {#if admin && isLarge}<label class="line tiny search">
      <input type="checkbox" bind:checked={showsBanned} />{memberTexts.showBanned}
    </label>{/if}
  {#if failure}<p class="note danger">{reason(failure)}</p>{/if}
  <!-- The list scrolls, so the keyboard must reach it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div
    class="box"
    bind:this={box}
    tabindex="0"
    role="group"
    aria-label={t.memberList}
    onpointermove={() => (isHeld = isLarge || all.isComplete)}
    onpointerleave={() => (isHeld = false)}
  >
    <!-- The scroller keeps its last rows when the list becomes empty. -->
    <div bind:this={before} hidden={!lines.length}></div>
    <div bind:this={rows}>
      {#each lines.length ? scroller.rendered : [] as line (line.key)}
        {#if line.type === "heading"}<h3>{line.text}</h3>
        {:else}
          {@const { member } = line}
          {@const isOpen = menu?.member.user.id === member.user.id}
          {@const me = member.user.id === chat.me?.id}
          <div class="member">
            <button class="who" type="button" onclick={(event) => chat.showProfile(member.user.id, event.currentTarget)}>
              <Avatar
                size="small"
                name={member.user.display_name}
                colour={member.user.colour}
                avatar={member.user.avatar}
                picture={member.user.picture}
                status={member.state === "banned" || (member.user.bot && member.user.external)
                  ? undefined
                  : me
                    ? chat.status
                    : (chat.presence.get(member.user.id) ?? "offline")}
              />
              <span class="cut" dir="auto">{member.user.display_name}{me ? t.isYou : ""}</span>
              <AccountBadge profile={member.user} withState />
              {#if member.without_owner}<WithoutOwner />{/if}
              {#if member.role !== "member" && member.state !== "banned"}<span class="role">{t.roles[member.role]}</span>{/if}
              {#if isMuted(member)}<span class="soft tiny" title={muteOf(member)}>{t.muted}</span>{/if}
            </button>
            {#if mayRule(member)}
              <button
                class="icon-button small"
                type="button"
                aria-label={memberTexts.actionsFor(member.user.display_name)}
                aria-haspopup="menu"
                aria-expanded={isOpen}
                onclick={(event) => (menu = isOpen ? null : { member, anchor: event.currentTarget })}
              >
                <Icon name="more" size={16} />
              </button>
            {/if}
          </div>
        {/if}
      {/each}
    </div>
    <div bind:this={after} hidden={!lines.length}></div>
    {#if unfinished}<p class="none">
        <button class="button small" type="button" onclick={() => unfinished.more()}>
          {failure ? t.tryAgain : searched ? memberTexts.searchFurther : t.showMore}
        </button>
      </p>
    {:else if listed.isComplete && !lines.length}<p class="soft none">{t.nobodyFound}</p>{/if}
  </div>
</aside>

{#if menu}
  {@const { member, anchor } = menu}
  {@const { id } = member.user}
  <Popover {anchor} label={memberTexts.actionsFor(member.user.display_name)} onclose={() => (menu = null)}>
    {#if member.state === "banned"}
      <button class="item" role="menuitem" type="button" onclick={() => act(() => rest.unban(room.id, id))}>{memberTexts.unban}</button>
    {:else}
      {#if isMuted(member)}
        <p class="soft tiny until">{muteOf(member)}</p>
        <button class="item" role="menuitem" type="button" onclick={() => act(() => rest.unmute(room.id, id))}>{t.unmute}</button>
      {:else}
        {#each [3_600, 86_400, 604_800] as seconds (seconds)}
          <button class="item" role="menuitem" type="button" onclick={() => act(() => rest.mute(room.id, id, Date.now() + seconds * 1000))}>
            {memberTexts.muteFor(t.duration(seconds))}
          </button>
        {/each}
      {/if}
      {#if room.role === "owner"}
        {#each ["member", "admin"] as const as role (role)}
          {#if member.role !== role}<button
              class="item"
              role="menuitem"
              type="button"
              onclick={() => act(() => rest.setRole(room.id, id, role))}
            >
              {role === "admin" ? memberTexts.makeAdmin : memberTexts.makeMember}
            </button>{/if}
        {/each}
        {#if member.role !== "owner"}<button
            class="item"
            role="menuitem"
            type="button"
            onclick={() => {
              asking = { member, act: "owner" };
              menu = null;
            }}
          >
            {t.makeOwner}
          </button>{/if}
      {/if}
      <button
        class="item danger"
        role="menuitem"
        type="button"
        onclick={() => {
          asking = { member, act: "kick" };
          menu = null;
        }}
      >
        {t.remove}
      </button>
      <button
        class="item danger"
        role="menuitem"
        type="button"
        onclick={() => {
          asking = { member, act: "ban" };
          menu = null;
        }}
      >
        {t.ban}
      </button>
    {/if}
  </Popover>
{/if}
{#if asking}
  {@const { id, display_name: name } = asking.member.user}
  {@const onclose = () => (asking = null)}
  {#if asking.act === "ban"}
    <BanDialog {name} {onclose} onconfirm={(why) => void act(() => (why ? rest.banBecause(room.id, id, why) : rest.ban(room.id, id)))} />
  {:else if asking.act === "kick"}
    <ConfirmDialog
      title={t.askRemove(name)}
      text={asking.member.user.bot ? t.askRemoveBotWhy : memberTexts.askRemoveWhy}
      act={t.remove}
      {onclose}
      onconfirm={() => void act(() => rest.kick(room.id, id))}
    />
  {:else}
    <ConfirmDialog
      title={memberTexts.askOwner(name)}
      text={memberTexts.askOwnerWhy}
      act={t.makeOwner}
      {onclose}
      onconfirm={() => void act(() => rest.setRole(room.id, id, "owner"))}
    />
  {/if}
{/if}

<style>
  aside {
    --under: var(--side);
    display: flex;
    flex-direction: column;
    min-height: 0;
    border-inline-start: 1px solid var(--line);
    background: var(--side);
  }
  header {
    display: flex;
    align-items: center;
    height: var(--head);
    flex: none;
    padding: 0 var(--s2) 0 var(--s4);
  }
  header .soft {
    font-weight: 450;
  }
  .search {
    padding: 0 var(--s3) var(--s2);
  }
  .box {
    flex: 1;
    min-height: 0;
    padding: 0 var(--s2);
    overflow-y: auto;
    overflow-anchor: none;
    overscroll-behavior: contain;
  }
  h3 {
    padding: var(--s3) var(--s2) var(--s1);
    color: var(--soft);
    font-size: var(--text-s);
  }
  .member {
    display: flex;
    align-items: center;
    height: var(--row);
    padding-inline-end: var(--s1);
    border-radius: var(--radius);
  }
  .member:hover,
  .member:focus-within {
    background: var(--press);
  }
  .who {
    display: flex;
    align-items: center;
    gap: var(--s2);
    flex: 1;
    min-width: 0;
    height: 100%;
    padding: 0 var(--s2);
    border: 0;
    border-radius: var(--radius);
    background: none;
    font-size: var(--text-m);
    text-align: start;
  }
  .role {
    padding: 0 6px;
    border: 1px solid var(--line);
    border-radius: 9px;
    color: var(--soft);
    font-size: 0.6875rem;
    line-height: 16px;
  }
  .until {
    padding: var(--s1) var(--s3);
  }
  .none {
    padding: var(--s4) var(--s2);
    font-size: var(--text-m);
  }
  @media (max-width: 62.5em) {
    aside {
      position: fixed;
      inset: 0 0 0 auto;
      z-index: 5;
      width: min(320px, 100vw);
      box-shadow: var(--shadow);
    }
  }
  @media (max-width: 45em) {
    aside {
      width: 100vw;
      border: 0;
    }
  }
</style>
