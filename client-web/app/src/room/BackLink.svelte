<script lang="ts">
  import { t } from "../lib/settings/language.svelte.js";
  import Icon from "../parts/Icon.svelte";
  import NewsCount from "../parts/NewsCount.svelte";
  import { words } from "../texts/attention.js";
  import { views } from "../views/views.svelte.js";
</script>

<!-- On a phone, it leads from a room to the list from which the room was opened. -->
<a class="icon-button" href={views.backHref} aria-label={views.current ? words.backToList : t.backToRooms}><Icon name="back" /></a>
<NewsCount />

<style>
  @media (min-width: 45.01em) {
    a {
      display: none;
    }
  }
</style>
