<script lang="ts">
  import { chat } from "../lib/chat.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { adminHref, type AdminSection } from "../lib/navigation/route.svelte.js";
  import ConnectionNote from "../parts/ConnectionNote.svelte";
  import Icon from "../parts/Icon.svelte";
  import NewsCount from "../parts/NewsCount.svelte";
  import { admin } from "./admin.svelte.js";
  import AdminIcon from "./parts/AdminIcon.svelte";
  import { byMessage } from "./reports/grouping.js";
  import { words } from "./texts/common.js";

  /** A column of the sections; on a phone, a line that scrolls sideways. */
  let { sections, current, onclose }: { sections: readonly AdminSection[]; current: AdminSection; onclose: () => void } = $props();
  const reported = $derived(byMessage(admin.reports.state.items ?? []).length);

  const centre = (link: HTMLElement) => link.scrollIntoView({ block: "nearest", inline: "center" });
</script>

<div class="side">
  <header>
    <button class="icon-button" type="button" onclick={onclose} aria-label={t.backToRooms} title={t.backToRooms}>
      <Icon name="back" />
    </button>
    <NewsCount always />
    <p class="grow">
      <strong class="cut">{t.administration}</strong><span class="cut soft tiny" dir="auto">{chat.server.name ?? "Rookery"}</span>
    </p>
  </header>
  <ConnectionNote />
  <nav aria-label={t.administration}>
    {#each sections as section (section)}
      <a href={adminHref(section)} aria-current={section === current ? "page" : undefined} {@attach section === current && centre}>
        <AdminIcon name={section} size={16} />{words.sections[section]}
        {#if section === "reports" && reported}<span class="count">
            {reported}{admin.reports.state.next ? "+" : ""}<span class="unseen">{words.open}</span>
          </span>{/if}
      </a>
    {/each}
  </nav>
</div>

<style>
  .side {
    display: flex;
    flex-direction: column;
    min-height: 0;
    border-inline-end: 1px solid var(--line);
    background: var(--side);
  }
  header {
    display: flex;
    align-items: center;
    gap: var(--s1);
    flex: none;
    height: var(--head);
    padding: 0 var(--s2);
    line-height: 1.25;
  }
  strong {
    font-weight: 650;
  }
  nav {
    display: flex;
    flex-direction: column;
    gap: 2px;
    padding: var(--s2);
    overflow: auto;
  }
  nav a {
    display: flex;
    align-items: center;
    gap: var(--s3);
    flex: none;
    height: var(--row);
    padding: 0 10px;
    border-radius: var(--radius);
    color: var(--soft);
    font-size: 0.875rem;
    text-decoration: none;
    white-space: nowrap;
  }
  nav a:hover {
    background: var(--press);
  }
  nav a[aria-current="page"] {
    background: var(--accent-wash);
    color: var(--ink);
  }
  .count {
    min-width: 20px;
    margin-inline-start: auto;
    padding: 0 6px;
    border-radius: 10px;
    background: var(--accent);
    color: var(--accent-ink);
    font-size: 0.6875rem;
    font-weight: 650;
    line-height: 20px;
    text-align: center;
  }
  @media (max-width: 45em) {
    .side {
      border-inline-end: 0;
      border-bottom: 1px solid var(--line);
    }
    nav {
      flex-direction: row;
      padding-top: 3px;
      scrollbar-width: none;
    }
    nav a {
      gap: var(--s2);
    }
  }
</style>
