<script lang="ts" generics="T extends { id: Id }">
  import type { Id, List } from "@rookery/sdk";
  import type { Snippet } from "svelte";
  import { t } from "../../lib/settings/language.svelte.js";
  import Dialog from "../../parts/Dialog.svelte";
  import { Paged, type Cursor, type PageSource } from "../paged.js";
  import PagedList from "./PagedList.svelte";
  import SearchField from "./SearchField.svelte";

  /** Searches a list, and closes when an item is chosen. `row` shows an item. */
  let {
    title,
    search,
    accepts,
    onchoose,
    onclose,
    row,
  }: {
    title: string;
    search: (query: string, cursor: Cursor) => Promise<List<T>>;
    accepts: (item: T) => boolean;
    onchoose: (item: T) => void;
    onclose: () => void;
    row: Snippet<[T]>;
  } = $props();
  let query = $state("");
  const list = new Paged<T>(({ id }) => id);

  const source =
    (text: string): PageSource<T> =>
    async (cursor) => {
      const page = await search(text, cursor);
      return { ...page, items: page.items.filter(accepts) };
    };
  $effect(() => list.show(source(query)));

  function choose(item: T) {
    onchoose(item);
    onclose();
  }
</script>

<Dialog {title} {onclose}>
  <SearchField label={t.searchByName} bind:query autofocus />
  <div class="found">
    <PagedList {list} empty={t.nothingFound}>
      {#snippet children(items)}
        <ul>
          {#each items as item (item.id)}<li>
              <button class="item" type="button" onclick={() => choose(item)}>{@render row(item)}</button>
            </li>{/each}
        </ul>
      {/snippet}
    </PagedList>
  </div>
</Dialog>

<style>
  /* Of one height, so that the dialog does not move while the user types. */
  .found {
    height: min(320px, 50dvh);
    overflow-y: auto;
  }
  .item {
    min-height: 48px;
    outline-offset: -2px;
  }
</style>
