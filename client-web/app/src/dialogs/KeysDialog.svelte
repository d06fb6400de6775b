<script lang="ts">
  import { FORMATS } from "../lib/formatting/formats.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { isMac } from "../lib/page/platform.js";
  import Dialog from "../parts/Dialog.svelte";
  import { formattingTexts, keyNames } from "../texts/formatting.js";
  import { words } from "../texts/list.js";

  let { onclose }: { onclose: () => void } = $props();

  const groups = $derived.by((): [name: string, lines: [does: string, ...keys: string[]][]][] => {
    const { does, keyGroups, shift } = words;
    const [control, alt] = isMac ? ["⌘", "⌥"] : [t.controlKey, "Alt"];
    return [
      [
        keyGroups.moving,
        [
          [does.find, control, "K"],
          [does.inbox, control, "J"],
          [does.step, alt, "↑ ↓"],
          [does.unread, alt, shift, "↑ ↓"],
          [words.markAllRead, shift, "Esc"],
          [does.keys, control, "/"],
          [does.close, "Esc"],
        ],
      ],
      [
        keyGroups.inbox,
        [
          [does.item, "↑ ↓"],
          [does.filter, "← →"],
          [t.open, "Enter"],
          [does.done, "E"],
          [does.renew, "U"],
          [does.openItem, alt, "↑ ↓"],
          [does.openNew, alt, shift, "↑ ↓"],
          [does.toList, "Esc"],
        ],
      ],
      [
        keyGroups.list,
        [
          [does.step, "↑ ↓"],
          [does.menu, "Tab", "Enter"],
          [does.favourite, alt, shift, "↑ ↓"],
        ],
      ],
      [
        keyGroups.writing,
        [
          [t.send, "Enter"],
          [does.line, shift, "Enter"],
          [does.edit, "↑"],
          [does.suggest, "@ # : /"],
          [does.messages, shift, "Tab"],
        ],
      ],
      [formattingTexts.formatting, FORMATS.map((format) => [formattingTexts.formats[format], ...keyNames(format)])],
    ];
  });
</script>

<Dialog title={words.keys} {onclose} wide>
  {#each groups as [name, lines] (name)}
    <section>
      <h3>{name}</h3>
      <dl>
        {#each lines as [does, ...keys] (does)}
          <div class="line">
            <dt class="grow">{does}</dt>
            <dd>
              {#each keys as key (key)}<kbd>{key}</kbd>{/each}
            </dd>
          </div>
        {/each}
      </dl>
    </section>
  {/each}
</Dialog>

<style>
  dl {
    display: grid;
    gap: var(--s1);
    margin: var(--s1) 0 0;
    color: var(--soft);
    font-size: var(--text-m);
  }
  dd {
    display: flex;
    gap: var(--s1);
    margin: 0;
    color: var(--ink);
    white-space: nowrap;
  }
</style>
