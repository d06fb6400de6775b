<script lang="ts">
  import { SvelteSet } from "svelte/reactivity";
  import { follow, opening } from "../lib/navigation/anchors.js";
  import { chat } from "../lib/chat.svelte.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { isErased } from "../lib/state/people.svelte.js";
  import { shortMoment, t } from "../lib/settings/language.svelte.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import type { Unfurl } from "../lib/messages/unfurls.js";
  import Avatar from "../parts/Avatar.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Icon from "../parts/Icon.svelte";

  /** `onhide` is missing in messages of others. */
  let { previews, stop, onhide }: { previews: readonly Unfurl[]; stop: 0 | -1; onhide?: (() => void) | undefined } = $props();
  const broken = new SvelteSet<string>();
</script>

<div class="previews">
  <ul aria-label={t.linkPreviews}>
    {#each previews as preview}
      <li>
        {#if preview.type === "page"}
          {@const { url, host, site, title, text, picture } = preview}
          <a href={url} {...opening(url)} tabindex={stop}>
            <span class="grow">
              <!-- A page can claim any name, so the host comes first. -->
              <span class="soft tiny cut">
                {host}{#if site && site.toLowerCase() !== host}{" · "}<bdi>{site}</bdi>{/if}
              </span>
              <strong class="title few" dir="auto">{title}</strong>
              {#if text}<span class="few" dir="auto">{text}</span>{/if}
            </span>
            {#if picture}<span class="picture">
                {#if !broken.has(picture)}<img src={picture} alt="" decoding="async" onerror={() => broken.add(picture)} />{/if}
              </span>{/if}
          </a>
        {:else}
          {@const { room, roomName, seq, from, at, text } = preview}
          {@const listed = chat.room(room)}
          <a
            href={roomHref(room, seq)}
            tabindex={stop}
            {@attach watchOnScreen(from)}
            onclick={(event) => follow(event, roomHref(room, seq))}
          >
            <span class="grow">
              <span class="line">
                <Avatar size="small" name={chat.name(from)} colour={chat.colour(from)} avatar={chat.profile(from)?.avatar} />
                <strong class="cut" dir="auto">{chat.name(from)}</strong><AccountBadge profile={chat.profile(from)} />
                <span class="soft tiny cut"><bdi>{listed ? chat.title(listed) : roomName || t.unnamedRoom}</bdi> · {shortMoment(at)}</span>
              </span>
              <span class="few said" dir="auto">{isErased(from) ? t.messageErased : text || t.showInRoom}</span>
            </span>
          </a>
        {/if}
      </li>
    {/each}
  </ul>
  {#if onhide}<button
      class="icon-button small"
      type="button"
      tabindex={stop}
      aria-label={t.hidePreviews}
      title={t.hidePreviews}
      onclick={onhide}
    >
      <Icon name="close" size={16} />
    </button>{/if}
</div>

<style>
  .previews {
    display: flex;
    gap: var(--s1);
    padding: var(--s1) 0;
    -webkit-user-select: none;
    user-select: none;
  }
  ul {
    display: grid;
    flex: 0 1 30rem;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s1);
    min-width: 0;
  }
  a {
    display: flex;
    gap: var(--s3);
    padding: var(--s2) var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--raised);
    color: inherit;
    font-size: var(--text-m);
    text-decoration: none;
  }
  a:hover {
    border-color: var(--line-strong);
  }
  strong {
    font-weight: 600;
  }
  .title {
    color: var(--accent);
    font-size: var(--text-l);
    line-height: 1.35;
  }
  .few {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
    overflow: hidden;
    overflow-wrap: anywhere;
  }
  .said {
    margin-top: 2px;
    -webkit-line-clamp: 4;
    line-clamp: 4;
  }
  /* Its size does not depend on the picture, so nothing moves when it has loaded. */
  .picture {
    flex: none;
    align-self: center;
    width: 112px;
    height: 72px;
    overflow: hidden;
    border-radius: 6px;
    background: var(--press);
  }
  img {
    width: 100%;
    height: 100%;
    object-fit: cover;
  }
  @media (max-width: 45em) {
    .picture {
      width: 56px;
      height: 56px;
    }
  }
</style>
