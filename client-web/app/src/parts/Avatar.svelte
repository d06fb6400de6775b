<script lang="ts">
  import type { PresenceStatus } from "@rookery/sdk";
  import type { Attachment } from "svelte/attachments";
  import { initials, painted } from "../lib/people/colour.js";
  import { t } from "../lib/settings/language.svelte.js";
  import AvatarImage from "./AvatarImage.svelte";

  /** `avatar`: the id of their picture. `picture`: the URL of one that a backend has named. Without both, there are initials. */
  let {
    name,
    colour,
    avatar,
    picture,
    size = "normal",
    status,
    attach,
  }: {
    name: string;
    colour: string;
    avatar: string | undefined;
    picture?: string | undefined;
    size?: "small" | "normal" | "large";
    status?: PresenceStatus | undefined;
    attach?: Attachment | undefined;
  } = $props();
  const WIDTHS = { small: 22, normal: 36, large: 64 };
  /** One letter where two could not be read. */
  const letters = $derived(size === "small" ? initials(name.trim().split(/\s+/)[0] ?? "") : initials(name));
  const present = $derived(status && status !== "offline" && status !== "invisible");
</script>

<span class="avatar {size}" {@attach attach}>
  <!-- No text: it would be part of what a button around it says. -->
  <span class="face" data-letters={letters} {@attach painted(colour)}><AvatarImage {avatar} {picture} width={WIDTHS[size]} /></span>
  {#if present}<span class="dot {status}"></span>{/if}
  {#if status}<span class="unseen">({t.status[status]})</span>{/if}
</span>

<style>
  .avatar {
    position: relative;
    display: inline-block;
    flex: none;
    width: fit-content;
    line-height: 1;
  }
  .face {
    position: relative;
    display: grid;
    place-items: center;
    width: var(--avatar);
    height: var(--avatar);
    border-radius: 50%;
    font-size: var(--text-m);
    font-weight: 600;
    user-select: none;
  }
  .face::before {
    content: attr(data-letters);
    content: attr(data-letters) / "";
  }
  .small .face {
    width: 1.375rem;
    height: 1.375rem;
    font-size: 0.6875rem;
  }
  .large .face {
    width: 4rem;
    height: 4rem;
    font-size: var(--text-xxl);
  }
  .dot {
    position: absolute;
    right: -2px;
    bottom: -2px;
    width: 12px;
    height: 12px;
    border: 2px solid var(--under, var(--page));
    border-radius: 50%;
    background: var(--online);
  }
  .small .dot {
    width: 10px;
    height: 10px;
  }
  .large .dot {
    right: 3px;
    bottom: 3px;
  }
  /* These colours say who it is, and whether they are there. */
  .face,
  .dot {
    forced-color-adjust: none;
  }
  .dot.away {
    background: var(--away);
  }
  .dot.dnd {
    background: var(--danger);
  }
</style>
