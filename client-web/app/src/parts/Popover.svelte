<script lang="ts">
  import type { Snippet } from "svelte";
  import { focusedElement } from "../lib/page/host.js";
  import { layer } from "../lib/navigation/layers.js";

  /** What opens at a button: a menu or a small panel. A press elsewhere and Escape close it; on a phone it stands at the lower edge. */
  let {
    anchor,
    label,
    role = "menu",
    onclose,
    children,
  }: {
    anchor: HTMLElement;
    label: string;
    role?: "menu" | "dialog";
    onclose: () => void;
    children: Snippet;
  } = $props();

  const GAP = 6;
  let popover: HTMLElement;

  function show(element: HTMLElement) {
    popover = element;
    // Older browsers have no top layer, and show it by its `z-index`.
    element.showPopover?.();
    place();
    (element.querySelector<HTMLElement>("input, button") ?? element).focus({ preventScroll: true });
    const observer = new ResizeObserver(place);
    observer.observe(element);
    const closed = layer(onclose);
    return () => {
      closed();
      observer.disconnect();
      if (element.contains(focusedElement()) || document.activeElement === document.body) anchor.focus({ preventScroll: true });
    };
  }

  /** Below the anchor or above it, wherever there is room, and within the window. */
  function place() {
    const { top, bottom, left, right } = anchor.getBoundingClientRect();
    const { offsetWidth: width, offsetHeight: height } = popover;
    const below = bottom + GAP + height <= innerHeight || top < innerHeight - bottom;
    const start = left + width <= innerWidth - GAP ? left : right - width;
    popover.style.left = `${Math.max(GAP, start)}px`;
    popover.style.top = `${Math.max(GAP, Math.min(below ? bottom + GAP : top - GAP - height, innerHeight - height - GAP))}px`;
  }

  function onpointerdown(event: PointerEvent) {
    const target = event.composedPath()[0] as Node;
    // A button closes what it has opened by itself.
    if (!popover.contains(target) && !(anchor.matches("button") && anchor.contains(target))) onclose();
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key === "Escape") {
      event.preventDefault();
      event.stopPropagation();
      onclose();
    } else if (role === "menu" && (event.key === "ArrowDown" || event.key === "ArrowUp")) {
      event.preventDefault();
      const items = [...popover.querySelectorAll<HTMLElement>("[role^=menuitem]")];
      const at = items.indexOf(focusedElement() as HTMLElement) + (event.key === "ArrowDown" ? 1 : -1);
      items.at(at % items.length)?.focus();
    } else if (role === "menu" && event.key === "Tab") onclose();
  }
</script>

<svelte:window onpointerdowncapture={onpointerdown} onresize={place} onscroll={place} />

<!-- The keys are for what is inside. -->
<div class="popover" popover="manual" tabindex="-1" {role} aria-label={label} {onkeydown} {@attach show}>{@render children()}</div>

<style>
  .popover {
    position: fixed;
    inset: auto;
    z-index: 20;
    max-width: calc(100vw - 12px);
    max-height: calc(100dvh - 12px);
    margin: 0;
    padding: var(--s1);
    overflow: auto;
    border: 1px solid var(--line);
    border-radius: var(--radius-l);
    background: var(--raised);
    color: var(--ink);
    box-shadow: var(--shadow);
    animation: open 110ms ease-out;
  }
  .popover:focus {
    outline: none;
  }
  .popover[role="menu"] {
    min-width: min(12.5rem, 90vw);
  }
  @keyframes open {
    from {
      opacity: 0;
      transform: translateY(-4px);
    }
  }
</style>
