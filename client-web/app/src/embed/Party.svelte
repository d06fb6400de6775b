<script lang="ts">
  import type { ListedRoom } from "@rookery/sdk";
  import type { Snippet } from "svelte";
  import { chat } from "../lib/chat.svelte.js";
  import { isolated } from "../lib/markup/direction.js";
  import { authorName } from "../lib/messages/author.js";
  import { watchOnScreen } from "../lib/people/watch.svelte.js";
  import { whileOnScreen } from "../lib/timeline/onscreen.js";
  import Avatar from "../parts/Avatar.svelte";
  import { words } from "../texts/embed.js";
  import { parties } from "./parties.js";

  /** The picture of the other party in a room. `children` shows their names and the room's; without anybody else, the room's name is the title. */
  let { room, children }: { room: ListedRoom; children: Snippet<[title: string, subject: string]> } = $props();

  /** The server names no more people of a room. */
  const MOST_NAMED = 4;
  const id = $derived(room.id);
  const users = $derived(parties.users.get(id));
  const members = $derived(users?.flatMap((user) => chat.profiles.get(user) ?? []) ?? []);
  /** Bots name a conversation only while the user is alone with them. */
  const people = $derived(members.every(({ bot }) => bot) ? members : members.filter(({ bot }) => !bot));
  const [first] = $derived(people);
  const hasOthers = $derived(members.length === MOST_NAMED && (room.member_count ?? Infinity) > MOST_NAMED + 1);
  const names = $derived(
    people
      .map((one) => isolated(authorName(one)))
      .concat(hasOthers ? "…" : [])
      .join(", "),
  );
  const title = $derived(users ? names || room.name || words.chat : "");
  const load = whileOnScreen(() => parties.show(id));
</script>

<span class="party" {@attach load}>
  <Avatar name={first?.display_name ?? title} colour={chat.colour(first?.id ?? "")} avatar={first?.avatar} picture={first?.picture} />
  {#each users ?? [] as user (user)}<span {@attach watchOnScreen(user)}></span>{/each}
</span>
{@render children(title || "\u00a0", (title !== room.name && room.name) || "")}

<style>
  .party {
    --avatar: 2.5rem;
    display: flex;
    flex: none;
  }
</style>
