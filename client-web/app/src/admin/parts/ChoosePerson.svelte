<script lang="ts">
  import type { List, Profile } from "@rookery/sdk";
  import { chat } from "../../lib/chat.svelte.js";
  import { admin } from "../admin.svelte.js";
  import { api } from "../api.js";
  import type { Cursor } from "../paged.js";
  import ChooseDialog from "./ChooseDialog.svelte";
  import PersonLabel from "./PersonLabel.svelte";

  let {
    title,
    accepts = () => true,
    onchoose,
    onclose,
  }: {
    title: string;
    accepts?: (user: Profile) => boolean;
    onchoose: (user: Profile) => void;
    onclose: () => void;
  } = $props();

  async function search(query: string, cursor: Cursor): Promise<List<Profile>> {
    // Limited administrators can't list accounts, and search as every user does.
    if (!admin.isFull) return query ? chat.rookery.rest.findUsers(query.toLowerCase()) : { items: chat.me ? [chat.me] : [] };
    const page = await api.users(query, cursor);
    return { ...page, items: page.items.map(({ user }) => user) };
  }
</script>

<ChooseDialog {title} {search} {accepts} {onchoose} {onclose}>
  {#snippet row(user)}<PersonLabel {user} />{/snippet}
</ChooseDialog>
