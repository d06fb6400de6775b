<script lang="ts">
  import type { Id, Mentions } from "@rookery/sdk";
  import { untrack } from "svelte";
  import { follow, opening } from "../lib/navigation/anchors.js";
  import { chat } from "../lib/chat.svelte.js";
  import { directionOf } from "../lib/markup/direction.js";
  import { growingText } from "../lib/markup/growing.js";
  import { shortcodes } from "../lib/composer/emoji.svelte.js";
  import { isEmbedded } from "../lib/page/host.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { isBlank, isEmojiOnly, parseMarkup, type Block, type Inline, type Item } from "../lib/markup/markup.js";
  import { byMentionName, NAMES_OF_EVERYBODY, personIn } from "../lib/markup/mentions.js";
  import { parseUnfinished } from "../lib/markup/unfinished.js";
  import { hasUserName } from "../lib/people/profiles.js";
  import { roomLinks } from "../lib/rooms/roomlinks.svelte.js";
  import { splitAtTags } from "../lib/markup/roomtags.js";
  import { roomHref } from "../lib/navigation/route.svelte.js";
  import { customEmoji } from "../team/emoji.svelte.js";
  import { splitAtEmoji } from "../team/emojinames.js";
  import EmojiSign from "../team/EmojiSign.svelte";
  import Code from "./Code.svelte";

  /**
   * `mentions` and `groups`: whose names are highlighted. `rooms`: the public rooms that the author has named. `stop`: the `tabindex` of links and
   * buttons. `remark` follows the last word. `progress`: why the text may end in the middle of its markup.
   */
  let {
    text,
    mentions,
    groups = [],
    rooms,
    stop = 0,
    remark = "",
    progress,
  }: {
    text: string;
    mentions?: Mentions;
    groups?: readonly string[];
    rooms?: ReadonlyMap<string, Id>;
    stop?: 0 | -1;
    remark?: string;
    progress?: "growing" | "cut_off" | undefined;
  } = $props();
  // Unlike the properties, these change only with their values, so that the same text is not parsed again.
  const source = $derived(text);
  const stage = $derived(progress);
  const blocks = $derived(stage ? parseUnfinished(source, stage === "cut_off") : parseMarkup(source));
  const wasGrowing = untrack(() => progress === "growing");
  const withPictures = (text: string) => splitAtEmoji(text, (code) => !!customEmoji.find(code));
  const large = $derived(
    !progress &&
      !text.includes("`") &&
      isEmojiOnly(
        withPictures(shortcodes.replace(text))
          .map((part) => (part.isEmoji ? "🙂" : part.text))
          .join(""),
      ),
  );
  /** What to say about each name, and whether it is the user's. */
  const people = $derived.by(() => {
    const all = new Map<string, { title: string; me: boolean; shown?: string }>();
    if (mentions?.room) for (const name of NAMES_OF_EVERYBODY) all.set(name, { title: t.everybodyHere, me: true });
    for (const name of groups) all.set(name, { title: "", me: !!mentions?.users.includes(chat.me?.id ?? "") });
    for (const [name, profile] of byMentionName(mentions?.users.flatMap((user) => chat.profile(user) ?? []) ?? [])) {
      all.set(name, {
        title: profile.display_name,
        me: profile.id === chat.me?.id,
        ...(!hasUserName(profile) && { shown: `@${profile.display_name}` }),
      });
    }
    return all;
  });
  const lastParagraph = $derived(lastOf(blocks));

  function lastOf(blocks: Block[]): Block | undefined {
    const last = blocks.at(-1);
    if (last?.type === "list") return lastOf(last.items.at(-1)!.blocks);
    if (last?.type === "quote") return lastOf(last.blocks);
    return last?.type === "text" || last?.type === "heading" ? last : undefined;
  }

  /** The cells of a table are not squeezed. Only one that scrolls needs the focus, for the arrow keys. */
  function scrollable(table: HTMLElement) {
    const observer = new ResizeObserver(() =>
      table.scrollWidth > table.clientWidth ? (table.tabIndex = 0) : table.removeAttribute("tabindex"),
    );
    observer.observe(table);
    return () => observer.disconnect();
  }
</script>

{#snippet run(
  nodes: Inline[],
  isLabel: boolean = false,
)}{#each nodes as node}{#if node.type === "text"}{#if isLabel}{node.text}{:else}{@render words(
          node.text,
        )}{/if}{:else if node.type === "name"}{@render name(node.text)}{:else if node.type === "code"}<code dir="ltr">
        {@render chars(node.text)}
      </code>{:else if node.type === "bold"}<strong>{@render run(node.children, isLabel)}</strong>{:else if node.type === "italic"}<em>
        {@render run(node.children, isLabel)}
      </em>{:else if node.type === "struck"}<s>{@render run(node.children, isLabel)}</s>{:else if node.type === "link"}{@render link(
        node.href,
        node.children,
      )}{/if}{/each}{/snippet}

{#snippet chars(text: string)}{#if wasGrowing}<span {@attach growingText(text)}></span>{:else}{text}{/if}{/snippet}

{#snippet link(href: string, children: Inline[])}<a {href} {...opening(href)} tabindex={stop}>{@render run(children, true)}</a>{/snippet}

{#snippet words(
  written: string,
)}{#each splitAtTags( shortcodes.replace(written), (tag) => (isEmbedded ? undefined : roomLinks.find(tag, rooms)) ) as { text, room }}{#if room}<a
        class="mention"
        href={roomHref(room)}
        dir="auto"
        tabindex={stop}
        onclick={(event) => follow(event, roomHref(room))}
      >
        {text}
      </a>{:else}{#each withPictures(text) as part}{#if part.isEmoji}<EmojiSign emoji={part.text} />{:else}{@render chars(
            part.text,
          )}{/if}{/each}{/if}{/each}{/snippet}

{#snippet end(block: Block | null | undefined)}{#if remark && block === lastParagraph}{" "}<span class="remark soft tiny" dir="auto">
      {remark}
    </span>{/if}{/snippet}

<!-- The marker is text, so that it is copied with its item. -->
{#snippet item({ marker, blocks }: Item)}
  {@const first = marker && blocks[0]?.type === "text" ? blocks[0] : null}
  <li dir={directionOf(blocks)} class:marked={marker}>
    {#if marker}<p><span class="marker">{`${marker} `}</span>{@render run(first?.children ?? [])}{@render end(first)}</p>{/if}{@render all(
      first ? blocks.slice(1) : blocks,
    )}
  </li>
{/snippet}

{#snippet name(text: string)}{@const found = personIn(text, (name) => people.get(name))}{#if found}<span
      class="mention"
      dir="ltr"
      class:me={found.person.me}
      title={found.person.title}
    >
      {found.person.shown ?? text.slice(0, found.length)}
    </span>{text.slice(found.length)}{:else}<span dir="ltr">{text}</span>{/if}{/snippet}

{#snippet all(blocks: Block[])}
  {#each blocks as block}
    {#if block.type === "text"}<p dir={directionOf([block])} class:large>{@render run(block.children)}{@render end(block)}</p>
    {:else if block.type === "code"}<Code text={block.text} language={block.language} isGrowing={progress === "growing"} {stop} />
    {:else if block.type === "quote"}<blockquote dir={directionOf([block])}>{@render all(block.blocks)}</blockquote>
    {:else if block.type === "heading"}<p
        class="heading level{block.level}"
        role="heading"
        aria-level={Math.min(6, block.level + 2)}
        dir={directionOf([block])}
      >
        {@render run(block.children)}{@render end(block)}
      </p>
    {:else if block.type === "rule"}<hr />
    {:else if block.type === "list" && block.numbered}<ol start={parseInt(block.items[0]!.marker, 10)}>
        {#each block.items as one}{@render item(one)}{/each}
      </ol>
    {:else if block.type === "list"}<ul>
        {#each block.items as one}{@render item(one)}{/each}
      </ul>
    {:else if block.type === "table"}
      <table dir={directionOf([block])} {@attach scrollable}>
        <thead>
          <tr>
            {#each block.head as cell, at}<th class={block.align[at]} dir="auto">{@render run(cell)}</th>{/each}
          </tr>
        </thead>
        <tbody>
          {#each block.rows as row}<tr>
              {#each row as cell, at}<td class={block.align[at]} dir="auto">{@render run(cell)}</td>{/each}
            </tr>{/each}
        </tbody>
      </table>
    {/if}
  {/each}
{/snippet}

{#if text && isBlank(text) && !progress}<p class="soft"><em>{t.blankMessage}</em></p>{:else}{@render all(blocks)}{/if}
{#if remark && (!lastParagraph || isBlank(text))}<p class="soft tiny">{remark}</p>{/if}

<style>
  p {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    tab-size: 4;
  }
  /* A character before them that turns the direction must not change how an address or code reads. */
  a,
  code {
    unicode-bidi: isolate;
  }
  .large {
    font-size: 2rem;
    line-height: 1.3;
  }
  .heading {
    margin: var(--s2) 0 2px;
    font-weight: 650;
  }
  .level1 {
    font-size: 1.3rem;
    line-height: 1.3;
  }
  .level2 {
    font-size: 1.15rem;
    line-height: 1.35;
  }
  blockquote {
    margin: 6px 0;
    padding-inline-start: var(--s3);
    border-inline-start: 3px solid var(--line);
    color: var(--soft);
  }
  .mention {
    padding: 0 0.2em;
    border-radius: 4px;
    background: var(--accent-wash);
    color: var(--accent);
    font-weight: 550;
  }
  a.mention {
    text-decoration: none;
  }
  a.mention:hover {
    text-decoration: underline;
  }
  .remark {
    font-weight: 400;
    line-height: 1;
    white-space: nowrap;
  }
  .mention.me {
    background: var(--found);
    color: var(--ink);
    font-weight: 650;
  }
  code {
    padding: 0.1em 0.35em;
    border-radius: 5px;
    background: var(--code);
    font-family: var(--mono);
    font-size: 0.88em;
  }
  ul,
  ol {
    margin: 2px 0;
    padding: 0;
  }
  ul {
    list-style: disc;
  }
  li {
    margin-inline-start: 1.6em;
  }
  .marked {
    list-style: none;
  }
  .marker {
    display: inline-block;
    min-width: 1.6em;
    margin-inline-start: -1.6em;
    white-space: pre;
  }
  hr {
    margin: var(--s2) 0;
    border: 0;
    border-top: 1px solid var(--line);
  }
  table {
    display: block;
    max-width: 100%;
    overflow-x: auto;
    margin: var(--s1) 0;
    border-collapse: collapse;
    font-size: var(--text-m);
  }
  th,
  td {
    padding: var(--s1) var(--s3);
    border: 1px solid var(--line);
    text-align: start;
    overflow-wrap: normal;
  }
  th {
    background: var(--side);
    font-weight: 600;
  }
  .right {
    text-align: end;
  }
  .center {
    text-align: center;
  }
</style>
