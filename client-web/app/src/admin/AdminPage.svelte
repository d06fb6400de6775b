<!--
  The administrators' page, which is loaded only when it is opened. Each section has a folder, and a file in `texts/`.
  `api.ts` has the requests, `admin.svelte.ts` the shared state, and `parts/` the shared components.
-->
<script lang="ts">
  import { ADMIN_SECTIONS, type AdminRoute } from "../lib/navigation/route.svelte.js";
  import Activity from "./activity/Activity.svelte";
  import "./admin.css";
  import { admin } from "./admin.svelte.js";
  import { api } from "./api.js";
  import Backends from "./backends/Backends.svelte";
  import Emoji from "./emoji/Emoji.svelte";
  import Groups from "./groups/Groups.svelte";
  import Health from "./health/Health.svelte";
  import Integrations from "./integrations/Integrations.svelte";
  import Invitations from "./invitations/Invitations.svelte";
  import Navigation from "./Navigation.svelte";
  import ActionDialog from "./parts/ActionDialog.svelte";
  import People from "./people/People.svelte";
  import Reports from "./reports/Reports.svelte";
  import Rooms from "./rooms/Rooms.svelte";
  import Settings from "./settings/Settings.svelte";
  import Providers from "./sso/Providers.svelte";

  /** `onclose` returns to the room that was open before. */
  let { route, onclose }: { route: AdminRoute; onclose: () => void } = $props();

  const LIMITED = ["reports", "activity"] as const;
  const sections = $derived(admin.isFull ? ADMIN_SECTIONS : LIMITED);
  const section = $derived(sections.find((one) => one === route.section) ?? sections[0]);

  // The number of reports is renewed with each change of the section.
  $effect(() => section && admin.reports.show(api.reports));
  // A question belongs to the page that has asked it.
  $effect(() => {
    void route;
    return () => (admin.question = null);
  });
</script>

<div class="admin">
  <Navigation {sections} current={section} {onclose} />
  {#if section === "people"}<People id={route.id} />
  {:else if section === "groups"}<Groups />
  {:else if section === "invitations"}<Invitations />
  {:else if section === "reports"}<Reports />
  {:else if section === "rooms"}<Rooms id={route.id} />
  {:else if section === "emoji"}<Emoji />
  {:else if section === "settings"}<Settings />
  {:else if section === "sso"}<Providers />
  {:else if section === "health"}<Health />
  {:else if section === "activity"}<Activity />
  {:else if section === "backends"}<Backends />
  {:else}<Integrations />{/if}
  {#if admin.question}<ActionDialog {...admin.question} onclose={() => (admin.question = null)} />{/if}
</div>

<style>
  .admin {
    display: grid;
    grid-template: minmax(0, 1fr) / 248px minmax(0, 1fr);
    height: 100dvh;
  }
  @media (max-width: 45em) {
    .admin {
      grid-template: auto minmax(0, 1fr) / minmax(0, 1fr);
    }
  }
</style>
