<script lang="ts">
  import { Refusal, type FileLink } from "@rookery/sdk";
  import type { Attachment } from "svelte/attachments";
  import { prefersReducedMotion } from "svelte/motion";
  import { chat } from "../lib/chat.svelte.js";
  import { DecryptedPicture } from "../lib/files/decrypted.svelte.js";
  import { download } from "../lib/files/download.js";
  import { readReason } from "../lib/files/filereasons.js";
  import { kindOf, mayMove } from "../lib/files/files.js";
  import { gist } from "../lib/messages/gist.js";
  import { shortcutKey } from "../lib/input/keys.js";
  import { moment, t } from "../lib/settings/language.svelte.js";
  import { modal } from "../lib/navigation/layers.js";
  import { playing } from "../lib/files/playing.js";
  import { previews } from "../lib/files/previews.svelte.js";
  import { keptThumbnail } from "../lib/files/thumbnails.js";
  import { viewer, type Exhibit } from "../lib/files/viewer.svelte.js";
  import { contained, moved, WHOLE, zoomed, type View } from "../lib/files/zoom.js";
  import Icon from "../parts/Icon.svelte";
  import FirstFrame from "./FirstFrame.svelte";

  /** Pictures over the whole window: keys, wheel and fingers enlarge them and lead to the others. */
  let { item }: { item: Exhibit } = $props();

  const STEP = 1.5;
  /** After a double click. */
  const CLOSE_UP = 2.5;
  /** Pixels after which a finger leads to another picture, or closes the viewer. */
  const SWIPE_PX = 60;
  /** Two clicks or taps within this time are a double one. Not every browser sends `dblclick` for a finger. */
  const DOUBLE_MS = 500;
  /** From this enlargement on, the picture as it was sent is sharper than the server's smaller one. */
  const ORIGINAL_FROM = 1.4;

  let view = $state.raw<View>(WHOLE);
  let frame = $state.raw({ width: innerWidth, height: innerHeight });
  let link = $state.raw<FileLink | null>(null);
  let kept = $state("");
  let original = $state("");
  /** From then on the smaller picture would show through a transparent original. */
  let hasOriginal = $state(false);
  /** Whether the user has started or stopped a picture that moves. */
  let wish = $state<boolean | null>(null);
  let isFailed = $state(false);
  /** How far a finger has moved the whole picture. */
  let pull = $state.raw({ x: 0, y: 0 });
  let hint = $state("");

  const { file } = $derived(item);
  const at = $derived(viewer.items.indexOf(item));
  const isPicture = $derived(kindOf(file) === "picture");
  const isOnline = $derived(chat.link.state === "ready");
  const shown = $derived(contained({ width: file.width ?? 16, height: file.height ?? 9 }, frame));
  const caption = $derived(item.text && gist(item.text));
  const isAnimated = $derived(!!(file.encrypted ?? link)?.animated);
  const isPlaying = $derived(isAnimated && (wish ?? !prefersReducedMotion.current));
  const thumbnail = new DecryptedPicture(() => isPicture && !!file.encrypted?.thumbnail && { place: item, file, thumbnail: true });
  const whole = new DecryptedPicture(() => isPicture && { place: item, file, isAwaited: true });
  const failure = $derived(whole.error instanceof Refusal ? readReason(whole.error) : isFailed || whole.error ? t.cantShow : "");
  // Only the original moves.
  const large = $derived(link ? (isPlaying ? link.url : (link.preview_url ?? link.url)) : whole.url || thumbnail.url || kept);
  const isFrozen = $derived(!isPlaying && (isAnimated || (!link && mayMove(file) && prefersReducedMotion.current)));

  // Another picture begins as a whole.
  $effect(() => {
    void item;
    view = WHOLE;
    kept = original = "";
    link = wish = null;
    isFailed = hasOriginal = false;
  });

  $effect(() => {
    if (!isPicture || file.encrypted) return;
    const {
      room,
      seq,
      file: { id },
    } = item;
    let isCurrent = true;
    let made: string | null = null;
    if (isOnline) {
      chat.rookery.files.link({ room, seq, file: id }).then(
        (found) => {
          if (isCurrent) [link, isFailed] = [found, !found];
        },
        () => isCurrent && (isFailed = true),
      );
    } else {
      keptThumbnail({ room, seq, file: id }).then(
        (url) => {
          made = url;
          if (isCurrent) kept = url ?? "";
        },
        () => {},
      );
    }
    return () => {
      isCurrent = false;
      if (made) URL.revokeObjectURL(made);
    };
  });

  const isClose = $derived(
    view.scale * devicePixelRatio * Math.max(shown.width, shown.height) > 1280 * ORIGINAL_FROM || view.scale > ORIGINAL_FROM,
  );
  $effect(() => {
    if (!isPicture || file.encrypted || !isClose || !isOnline) return;
    const {
      room,
      seq,
      file: { id },
    } = item;
    let isCurrent = true;
    chat.rookery.files.link({ room, seq, file: id }).then(
      (found) => {
        if (isCurrent && found && !found.animated) original = found.url;
      },
      () => {},
    );
    return () => (isCurrent = false);
  });

  function show(dialog: HTMLDialogElement) {
    const closed = modal(dialog, () => viewer.close(), true);
    dialog.focus();
    return closed;
  }

  const laid: Attachment<HTMLElement> = (element) => {
    element.style.width = `${shown.width}px`;
    element.style.height = `${shown.height}px`;
    element.style.transform = `translate(${view.x + pull.x}px, ${view.y + pull.y}px) scale(${view.scale})`;
  };

  const middle = { x: 0, y: 0 };
  const zoom = (factor: number, point = middle) => (view = zoomed(view, factor, point, shown, frame));
  const fromMiddle = ({ clientX, clientY }: MouseEvent) => ({ x: clientX - frame.width / 2, y: clientY - frame.height / 2 });

  function step(by: number) {
    if (!viewer.step(by)) hint = by < 0 ? t.firstPicture : t.lastPicture;
    else hint = "";
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey || (event.target as Element).closest("video")) return;
    const pan = view.scale > 1 ? 80 : 0;
    const act: Record<string, () => void> = {
      ArrowLeft: () => (pan ? (view = moved(view, pan, 0, shown, frame)) : step(-1)),
      ArrowRight: () => (pan ? (view = moved(view, -pan, 0, shown, frame)) : step(1)),
      ArrowUp: () => (view = moved(view, 0, pan, shown, frame)),
      ArrowDown: () => (view = moved(view, 0, -pan, shown, frame)),
      PageUp: () => step(-1),
      PageDown: () => step(1),
      "+": () => zoom(STEP),
      "=": () => zoom(STEP),
      "-": () => zoom(1 / STEP),
      "0": () => (view = WHOLE),
    };
    const wanted = act[shortcutKey(event)];
    if (!wanted) return;
    event.preventDefault();
    wanted();
  }

  function onwheel(event: WheelEvent) {
    if (!isPicture) return;
    event.preventDefault();
    zoom(Math.exp(-event.deltaY / (event.ctrlKey ? 100 : 400)), fromMiddle(event));
  }

  /** The fingers on the picture, or the pressed mouse. */
  const fingers = new Map<number, { x: number; y: number }>();
  let begun = { x: 0, y: 0 };
  let wasMoved = false;
  let tappedAt = -Infinity;

  function onpointerdown(event: PointerEvent) {
    if (!isPicture || event.button !== 0) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    fingers.set(event.pointerId, { x: event.clientX, y: event.clientY });
    if (fingers.size === 1) [begun, wasMoved] = [{ x: event.clientX, y: event.clientY }, false];
  }

  function onpointermove(event: PointerEvent) {
    const before = fingers.get(event.pointerId);
    if (!before) return;
    const now = { x: event.clientX, y: event.clientY };
    const other = [...fingers].find(([id]) => id !== event.pointerId)?.[1];
    fingers.set(event.pointerId, now);
    wasMoved ||= Math.hypot(now.x - begun.x, now.y - begun.y) > 6;
    if (other) {
      const distance = (one: { x: number; y: number }) => Math.max(1, Math.hypot(one.x - other.x, one.y - other.y));
      const between = { x: (now.x + other.x) / 2 - frame.width / 2, y: (now.y + other.y) / 2 - frame.height / 2 };
      pull = middle;
      zoom(distance(now) / distance(before), between);
    } else if (view.scale > 1) view = moved(view, now.x - before.x, now.y - before.y, shown, frame);
    else if (event.pointerType !== "mouse") {
      const [x, y] = [now.x - begun.x, now.y - begun.y];
      pull = Math.abs(x) > Math.abs(y) ? { x, y: 0 } : { x: 0, y: Math.max(0, y) };
    }
  }

  function onpointerup(event: PointerEvent) {
    if (!fingers.delete(event.pointerId)) return;
    const { x, y } = pull;
    pull = middle;
    if (event.type === "pointercancel") return;
    if (Math.abs(x) > SWIPE_PX) step(x > 0 ? -1 : 1);
    else if (y > SWIPE_PX) viewer.close();
    else if (!wasMoved && !fingers.size) tap(event);
  }

  /** Beside the picture, a click closes; on it, nothing happens before a second one. */
  function tap(event: PointerEvent) {
    if (!isOnPicture(event)) return viewer.close();
    const isDouble = event.timeStamp - tappedAt < DOUBLE_MS;
    tappedAt = isDouble ? -Infinity : event.timeStamp;
    if (isDouble) view = view.scale > 1 ? WHOLE : zoomed(view, CLOSE_UP, fromMiddle(event), shown, frame);
  }

  function isOnPicture(event: MouseEvent): boolean {
    const { x, y } = fromMiddle(event);
    return Math.abs(x - view.x) <= (shown.width * view.scale) / 2 && Math.abs(y - view.y) <= (shown.height * view.scale) / 2;
  }
</script>

<svelte:window onresize={() => (frame = { width: innerWidth, height: innerHeight })} />

<!-- The keys lead to what the buttons do, too. -->
<!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
<dialog aria-label={t.viewer} {@attach show} onclose={() => viewer.close()} {onkeydown}>
  <!-- svelte-ignore a11y_no_static_element_interactions -->
  <div class="frame" class:enlarged={view.scale > 1} {onwheel} {onpointerdown} {onpointermove} {onpointerup} onpointercancel={onpointerup}>
    {#key file.id}
      {#if isPicture}
        <div class="picture" {@attach laid}>
          {#if previews.get(file.id) && !large}<img src={previews.get(file.id)!.url} alt="" draggable="false" />{/if}
          {#if large && isFrozen}<FirstFrame src={large} alt={file.name} onerror={() => (isFailed = true)} />
          {:else if large}<img
              class:replaced={hasOriginal}
              src={large}
              alt={file.name}
              draggable="false"
              onerror={() => (isFailed = true)}
            />{/if}
          {#if original}<img src={original} alt="" draggable="false" onload={() => (hasOriginal = true)} />{/if}
        </div>
      {:else}
        <!-- svelte-ignore a11y_media_has_caption -->
        <video controls playsinline aria-label={file.name} {@attach playing(item, file, () => (isFailed = true))}></video>
      {/if}
    {/key}
    {#if failure || chat.notice}<p class="notice" role="alert">{chat.notice || failure}</p>{/if}
  </div>
  <header>
    <div class="grow">
      <p class="cut" dir="auto"><strong>{chat.author(item.from)}</strong></p>
      <p class="tiny cut">
        {moment(item.at)}{#if viewer.items.length > 1}{` · ${t.ofAll(at + 1, viewer.items.length)}`}{/if}
      </p>
    </div>
    {#if isAnimated}
      {@const label = isPlaying ? t.stopPlaying(file.name) : t.play(file.name)}
      <button class="tool" type="button" aria-label={label} title={label} onclick={() => (wish = !isPlaying)}>
        <Icon name={isPlaying ? "pause" : "play"} />
      </button>
    {/if}
    {#if isPicture}
      <button
        class="tool wide"
        type="button"
        aria-label={t.zoomOut}
        title={t.zoomOut}
        disabled={view.scale <= 1}
        onclick={() => zoom(1 / STEP)}
      >
        <Icon name="zoomOut" />
      </button>
      <button class="tool wide" type="button" aria-label={t.zoomIn} title={t.zoomIn} onclick={() => zoom(STEP)}>
        <Icon name="zoomIn" />
      </button>
    {/if}
    <button class="tool" type="button" aria-label={t.downloadNamed(file.name)} title={t.download} onclick={() => download(item, file)}>
      <Icon name="download" />
    </button>
    <button class="tool" type="button" aria-label={t.close} title="{t.close} (Esc)" onclick={() => viewer.close()}>
      <Icon name="close" />
    </button>
  </header>
  {#if at > 0}<button class="tool side before" type="button" aria-label={t.previous} title={t.previous} onclick={() => step(-1)}>
      <Icon name="left" size={24} />
    </button>{/if}
  {#if at < viewer.items.length - 1}<button
      class="tool side after"
      type="button"
      aria-label={t.next}
      title={t.next}
      onclick={() => step(1)}
    >
      <Icon name="right" size={24} />
    </button>{/if}
  {#if caption}<p class="caption" dir="auto">{caption}</p>{/if}
  <p class="unseen" role="status">{hint || `${file.name}${viewer.items.length > 1 ? `, ${t.ofAll(at + 1, viewer.items.length)}` : ""}`}</p>
</dialog>

<style>
  /* Dark in both themes: pictures are seen best that way. */
  dialog {
    width: 100vw;
    max-width: none;
    height: 100dvh;
    max-height: none;
    margin: 0;
    padding: 0;
    overflow: hidden;
    border: 0;
    border-radius: 0;
    background: #0c0e10;
    color: #fff;
    animation: open 120ms ease-out;
  }
  dialog:focus {
    outline: none;
    border-radius: 0;
  }
  dialog::backdrop {
    background: none;
  }
  .frame {
    position: absolute;
    inset: 0;
    display: grid;
    place-items: center;
    overflow: hidden;
    touch-action: none;
    user-select: none;
  }
  .frame.enlarged {
    cursor: grab;
  }
  .picture {
    position: relative;
    flex: none;
  }
  img {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
  }
  .replaced {
    opacity: 0;
  }
  video {
    max-width: 100vw;
    max-height: calc(100dvh - 128px);
  }
  .notice {
    position: absolute;
    padding: var(--s2) var(--s4);
    border-radius: var(--radius);
    background: rgb(0 0 0 / 70%);
  }
  header {
    position: absolute;
    inset: 0 0 auto;
    display: flex;
    align-items: center;
    gap: var(--s1);
    padding: var(--s2) var(--s2) var(--s5) var(--s4);
    background: linear-gradient(rgb(0 0 0 / 70%), transparent);
    pointer-events: none;
  }
  header > * {
    pointer-events: auto;
  }
  header .grow {
    pointer-events: none;
  }
  .tool {
    display: grid;
    place-items: center;
    flex: none;
    width: 44px;
    height: 44px;
    padding: 0;
    border: 0;
    border-radius: 50%;
    background: rgb(0 0 0 / 45%);
    color: #fff;
  }
  .tool:hover {
    background: rgb(80 86 92 / 80%);
  }
  .tool:disabled {
    opacity: 0.4;
  }
  .tool:focus-visible {
    outline-color: #fff;
    border-radius: 50%;
  }
  .side {
    position: absolute;
    top: calc(50% - 22px);
  }
  .before {
    left: var(--s3);
  }
  .after {
    right: var(--s3);
  }
  .caption {
    position: absolute;
    inset: auto 0 0;
    max-height: 30%;
    padding: var(--s5) var(--s5) max(var(--s4), env(safe-area-inset-bottom));
    overflow-y: auto;
    background: linear-gradient(transparent, rgb(0 0 0 / 80%));
    text-align: center;
    overflow-wrap: anywhere;
  }
  @keyframes open {
    from {
      opacity: 0;
    }
  }
  /* Fingers lead to the other pictures. The buttons stay for screen readers. */
  @media (max-width: 45em) {
    .wide {
      display: none;
    }
    .side:not(:focus-visible) {
      opacity: 0;
      pointer-events: none;
    }
  }
</style>
