<script lang="ts">
  import { language } from "../../lib/settings/language.svelte.js";
  import { number } from "../format.js";
  import { words } from "../texts/health.js";

  /** A bar for each day, oldest first. The same numbers are in a table below. */
  let { title, days }: { title: string; days: { day: number; value: number }[] } = $props();
  /** In the units of the `viewBox`. A day without anything keeps a line, so that it can be counted. */
  const [STEP, BAR, HEIGHT, LEAST] = [10, 7, 100, 1.5];
  const most = $derived(Math.max(0, ...days.map(({ value }) => value)));
  const format = $derived(new Intl.DateTimeFormat(language.locale, { day: "numeric", month: "short", timeZone: "UTC" }));
  let pointed = $state<number | null>(null);
  const shown = $derived(days.at(pointed ?? -1));
</script>

{#if shown}
  <figure class="card padded">
    <figcaption class="line">
      <span class="grow title">{title}</span>
      <span class="soft tiny">{format.format(shown.day)}</span><strong>{number(shown.value)}</strong>
    </figcaption>
    <p class="scale soft tiny" aria-hidden="true">{words.highest(number(most))}</p>
    <svg
      viewBox="0 0 {days.length * STEP} {HEIGHT}"
      preserveAspectRatio="none"
      role="img"
      aria-label={words.chart(title, days.length, number(most))}
      onpointerleave={() => (pointed = null)}
    >
      {#each days as { day, value }, at (day)}
        {@const height = Math.max(LEAST, (value / (most || 1)) * HEIGHT)}
        <g role="presentation" onpointerenter={() => (pointed = at)}>
          <rect class="column" x={at * STEP} width={STEP} height={HEIGHT} />
          <rect
            class="bar"
            class:none={!value}
            class:shown={day === shown.day}
            x={at * STEP + (STEP - BAR) / 2}
            y={HEIGHT - height}
            width={BAR}
            {height}
            rx="1"
          />
        </g>
      {/each}
    </svg>
    <p class="axis soft tiny" aria-hidden="true">
      <span>{format.format(days[0]!.day)}</span><span>{format.format(days.at(-1)!.day)}</span>
    </p>
    <details>
      <summary class="soft tiny">{words.asTable}</summary>
      <table aria-label={title}>
        <thead><tr><th>{words.day}</th><th class="numeric">{title}</th></tr></thead>
        <tbody>
          {#each days.toReversed() as { day, value } (day)}<tr>
              <th scope="row">{format.format(day)}</th><td class="numeric">{number(value)}</td>
            </tr>{/each}
        </tbody>
      </table>
    </details>
  </figure>
{/if}

<style>
  figure {
    margin: 0;
  }
  figcaption.line {
    align-items: baseline;
  }
  strong {
    font-size: var(--text-xxl);
    font-variant-numeric: tabular-nums;
    font-weight: 650;
    line-height: 1.2;
  }
  .scale {
    border-bottom: 1px dashed var(--line);
  }
  svg {
    display: block;
    width: 100%;
    height: 96px;
  }
  .column {
    fill: transparent;
  }
  .bar {
    fill: var(--accent);
    opacity: 0.7;
  }
  .bar.shown {
    opacity: 1;
  }
  .bar.none {
    fill: var(--line-strong);
  }
  .axis {
    display: flex;
    justify-content: space-between;
    margin-top: var(--s1);
  }
  summary {
    width: fit-content;
    margin-top: var(--s1);
    padding-block: var(--s1);
    cursor: pointer;
  }
  @media (forced-colors: active) {
    .bar {
      fill: CanvasText;
    }
  }
</style>
