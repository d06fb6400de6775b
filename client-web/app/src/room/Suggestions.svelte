<script lang="ts">
  import { iconOf } from "../lib/rooms/conversations.js";
  import { likes } from "../lib/composer/emoji.svelte.js";
  import { inSight } from "../lib/input/highlighted.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { MOST, type Suggestion } from "../lib/composer/suggestions.svelte.js";
  import { handleOf } from "../lib/people/profiles.js";
  import Avatar from "../parts/Avatar.svelte";
  import AccountBadge from "../parts/AccountBadge.svelte";
  import Icon from "../parts/Icon.svelte";
  import EmojiSign from "../team/EmojiSign.svelte";
  import { words } from "../texts/team.js";

  /** The keyboard stays in the field: it names the chosen one by its `id`. */
  let {
    id,
    suggestions,
    chosen = $bindable(),
    onchoose,
  }: { id: string; suggestions: readonly Suggestion[]; chosen: number; onchoose: (suggestion: Suggestion) => void } = $props();
  const type = $derived(suggestions[0]?.type);
</script>

<!-- The list of commands may scroll. -->
<ul
  {id}
  role="listbox"
  class:commands={type === "command"}
  aria-label={type === "emoji" ? t.emoji : type === "command" ? t.commands : type === "link" ? t.rooms : t.people}
  tabindex={type === "command" ? 0 : undefined}
  onpointerdown={(event) => event.preventDefault()}
>
  {#each suggestions as suggestion, at}
    <!-- The keys are those of the field. -->
    <!-- svelte-ignore a11y_click_events_have_key_events -->
    <li
      class="item"
      id="{id}-{at}"
      role="option"
      aria-selected={at === chosen}
      {@attach at === chosen && type === "command" && inSight}
      onpointermove={() => (chosen = at)}
      onclick={() => onchoose(suggestion)}
    >
      {#if suggestion.type === "emoji"}
        {@const { emoji } = suggestion}
        <span class="emoji"><EmojiSign emoji={likes.toned(emoji)} /></span><span class="grow cut">
          {emoji.name}
        </span>{#if emoji.codes[0]}<span class="code soft tiny cut">:{emoji.codes[0]}:</span>{/if}
      {:else if suggestion.type === "person"}
        {@const { person } = suggestion}
        <Avatar size="small" name={person.display_name} colour={person.colour} avatar={person.avatar} picture={person.picture} /><span
          class="grow cut"
          dir="auto"
        >
          {person.display_name}
        </span><AccountBadge profile={person} /><span class="code soft tiny cut">{handleOf(person)}</span>
      {:else if suggestion.type === "group"}
        {@const { name, description, members } = suggestion.group}
        <span class="sign"><Icon name="people" size={16} /></span><span class="grow cut" dir="auto">
          {description || words.groupSize(members.length)}
        </span><span class="code soft tiny cut">@{name}</span>
      {:else if suggestion.type === "link"}
        <span class="sign"><Icon name={iconOf(suggestion.room)} size={16} /></span><span class="grow cut" dir="auto">
          {suggestion.room.name}
        </span>
      {:else if suggestion.type === "command"}
        {@const { name, usage, description } = suggestion.command}
        <span class="cut"><strong>/{name}</strong> <span class="soft">{usage}</span></span>
        <span class="soft tiny cut" dir="auto">{description}</span>
      {:else}<span class="sign"><Icon name="people" size={16} /></span><span class="grow cut">{t.everybodyHere}</span><span
          class="code soft tiny cut"
        >
          @{suggestion.name}
        </span>{/if}
    </li>
  {/each}
  {#if type !== "command" && suggestions.length >= MOST}<li class="more soft tiny" aria-hidden="true">{t.typeForMore}</li>{/if}
</ul>

<style>
  .more {
    padding: var(--s1) var(--s2);
  }
  ul {
    position: absolute;
    z-index: 2;
    inset: auto 0 calc(100% + var(--s3));
    max-width: 360px;
    padding: var(--s1);
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    background: var(--raised);
    box-shadow: var(--shadow);
  }
  .item {
    min-height: 30px;
    cursor: pointer;
  }
  .commands {
    container-type: inline-size;
    max-width: 520px;
    max-height: min(320px, 40dvh);
    overflow-y: auto;
    overscroll-behavior: contain;
  }
  .commands .item {
    flex-wrap: wrap;
    justify-content: space-between;
    row-gap: 0;
  }
  strong {
    font-weight: 600;
  }
  @container (max-width: 460px) {
    .commands .item > span {
      width: 100%;
    }
  }
  .code {
    flex: none;
    max-width: 50%;
  }
  .emoji {
    font-size: var(--text-xl);
  }
  .sign {
    display: grid;
    place-items: center;
    width: 22px;
  }
</style>
