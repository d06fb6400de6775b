<script lang="ts">
  import type { Id, Profile, RestRoom } from "@rookery/sdk";
  import BlockedRow from "../blocks/BlockedRow.svelte";
  import { blocked } from "../blocks/blocked.svelte.js";
  import { chat } from "../lib/chat.svelte.js";
  import { iconOf } from "../lib/rooms/conversations.js";
  import { isolated } from "../lib/markup/direction.js";
  import { language, shortMoment, t } from "../lib/settings/language.svelte.js";
  import { handleOf, hasUserName } from "../lib/people/profiles.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { isBlocked } from "../lib/state/people.svelte.js";
  import { clock } from "../lib/time/clock.svelte.js";
  import { formatIn } from "../lib/time/zone.js";
  import { blockTexts } from "../texts/blocks.js";
  import { directoryTexts as words } from "../texts/directory.js";
  import { settingsTexts } from "../texts/settings.js";
  import Avatar from "./Avatar.svelte";
  import AccountBadge from "./AccountBadge.svelte";
  import Icon from "./Icon.svelte";
  import Popover from "./Popover.svelte";

  let { user, anchor, onclose }: { user: Id; anchor: HTMLElement; onclose: () => void } = $props();
  const profile = $derived(user === chat.me?.id ? chat.me : chat.profiles.get(user));
  const doing = $derived(chat.statusText(user));
  const me = $derived(user === chat.me?.id);

  /** Rooms in the card. */
  const MOST = 5;
  let shared = $state.raw<RestRoom[]>([]);
  /** Lists of users lack these fields, and replace the profile. `owner`: of a bot. */
  let details = $state.raw<Pick<Profile, "owner" | "title" | "time_zone">>({});
  const { owner, title, time_zone } = $derived(details);
  const localTime = $derived.by(() => {
    if (!time_zone) return undefined;
    const now = Math.max(clock.now, Date.now());
    const isOtherDay = formatIn(time_zone, now, "en", { day: "numeric" }) !== String(new Date(now).getDate());
    return formatIn(time_zone, now, language.locale, { hour: "numeric", minute: "2-digit", ...(isOtherDay && { weekday: "short" }) });
  });

  let requests = 0;
  async function load() {
    const request = ++requests;
    const found = await chat.rookery.rest.user(user).catch(() => null);
    if (!found || request !== requests) return;
    details = found;
    chat.rookery.people.learn([found]);
  }

  $effect(() => chat.rookery.connection.on("ready", () => void load()));
  $effect(() =>
    chat.rookery.connection.on("frame", (frame) => void (frame.type === "changed" && frame.profiles?.includes(user) && load())),
  );
  $effect(() => {
    void load();
    if (me) return;
    chat.rookery.rest.sharedRooms(user).then(
      ({ items }) => (shared = items),
      () => {},
    );
    return chat.rookery.people.watch([user]);
  });

  async function write(profile: Profile) {
    onclose();
    await chat.writeTo(profile).catch(chat.tellError);
  }

  function askToBlock() {
    // `user` is gone with the card.
    blocked.asked = user;
    onclose();
  }
</script>

<Popover {anchor} label={t.profile} role="dialog" {onclose}>
  <div class="card">
    {#if profile}
      {@const status = me ? chat.status : profile.bot && profile.external ? "offline" : (chat.presence.get(user) ?? "offline")}
      <Avatar name={profile.display_name} colour={profile.colour} avatar={profile.avatar} picture={profile.picture} size="large" {status} />
      <div>
        <h2><bdi>{profile.display_name}</bdi>{me ? t.isYou : ""} <AccountBadge {profile} /></h2>
        {#if title}<p dir="auto">{title}</p>{/if}
        <p class="soft">{[handleOf(profile), !(profile.bot && status === "offline") && t.status[status]].filter(Boolean).join(" · ")}</p>
        {#if localTime}<p class="soft">{settingsTexts.localTime(localTime)}</p>{/if}
        {#if owner}<p>{t.ownedBy(isolated(chat.name(owner)))}</p>{/if}
        {#if doing}<p dir="auto">
            {doing.text}{#if doing.until}<span class="soft tiny"> · {t.untilWhen(shortMoment(doing.until))}</span>{/if}
          </p>{/if}
        {#if profile.disabled}<p class="soft">{t.isDisabled}</p>
        {:else if profile.suspended}<p class="soft">{t.readsLater(isolated(profile.display_name))}</p>{/if}
      </div>
      {#if hasUserName(profile)}
        <div class="line">
          <!-- The bots of webhooks and commands have no owner, and read nothing. -->
          {#if profile.bot ? owner : !profile.disabled}<button class="button primary small" type="button" onclick={() => write(profile)}>
              <Icon name="message" size={16} />{me ? words.notes : t.message}
            </button>{/if}
          <button
            class="button small"
            type="button"
            onclick={() => {
              void chat.copy(`@${profile.name}`);
              onclose();
            }}
          >
            <Icon name="copy" size={16} />{t.copyName}
          </button>
        </div>
      {/if}
      {#if isBlocked(user)}
        <BlockedRow {user} text={blockTexts.youHaveBlocked(isolated(profile.display_name))} />
      {:else if !me && (!profile.bot || owner) && !profile.disabled}
        <div class="line">
          <button class="button small danger" type="button" onclick={askToBlock}>
            <Icon name="block" size={16} />{blockTexts.confirmBlock}
          </button>
        </div>
      {/if}
      {#if shared.length}
        <div class="shared">
          <h3>{t.sharedRooms}</h3>
          <ul>
            {#each shared.slice(0, MOST) as room (room.id)}
              {@const listed = chat.room(room.id) ?? { ...room, role: null }}
              <li>
                <a class="item" href={roomHref(room.id)} onclick={onclose}>
                  <Icon name={iconOf(listed)} size={15} /><span class="cut" dir="auto">{chat.title(listed)}</span>
                </a>
              </li>
            {/each}
          </ul>
          {#if shared.length > MOST}<p class="soft tiny">{t.andMore(shared.length - MOST)}</p>{/if}
        </div>
      {/if}
    {:else}<p class="soft">{t.moment}</p>{/if}
  </div>
</Popover>

<style>
  .card {
    --under: var(--raised);
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s3);
    width: min(300px, calc(100vw - 40px));
    padding: var(--s4);
  }
  h2,
  p {
    overflow-wrap: anywhere;
  }
  .line {
    flex-wrap: wrap;
  }
  p {
    font-size: var(--text-m);
  }
  .shared {
    padding-top: var(--s3);
    border-top: 1px solid var(--line);
  }
  .shared h3 {
    color: var(--soft);
    font-size: var(--text-s);
  }
  .shared .item {
    gap: var(--s2);
    min-height: 30px;
    margin: 0 calc(-1 * var(--s2));
    padding: 0 var(--s2);
  }
</style>
