<script lang="ts">
  import type { Attachment } from "svelte/attachments";
  import { Attempt } from "../lib/errors/attempt.svelte.js";
  import { t } from "../lib/settings/language.svelte.js";
  import { pictureReason } from "../lib/errors/reasons.js";
  import { covering, moved, partIn, WHOLE, zoomed, type View } from "../lib/files/zoom.js";
  import Dialog from "../parts/Dialog.svelte";
  import Failure from "../parts/Failure.svelte";

  /** Cuts a picture to a square, for a person or room. */
  let { file, onsave, onclose }: { file: File; onsave: (picture: Blob) => Promise<void>; onclose: () => void } = $props();

  const FRAME = { width: 280, height: 280 };
  /** Pixels of the result; the server makes smaller ones of it. */
  const SIDE_PX = 512;
  const STEP_PX = 12;
  const MOST = 4;

  let source = $state.raw<HTMLImageElement | null>(null);
  let view = $state.raw<View>(WHOLE);
  let isBroken = $state(false);
  const attempt = new Attempt(() => onclose());
  const picture = $derived({ width: source?.naturalWidth || 1, height: source?.naturalHeight || 1 });
  const shown = $derived(covering(picture, FRAME));

  $effect(() => {
    const url = URL.createObjectURL(file);
    const image = new Image();
    image.src = url;
    image.decode().then(
      () => (source = image),
      () => (isBroken = true),
    );
    return () => URL.revokeObjectURL(url);
  });

  const laid: Attachment<HTMLElement> = (element) => {
    element.style.width = `${shown.width}px`;
    element.style.height = `${shown.height}px`;
    element.style.transform = `translate(${view.x}px, ${view.y}px) scale(${view.scale})`;
  };

  const move = (dx: number, dy: number) => (view = moved(view, dx, dy, shown, FRAME));
  const zoom = (factor: number) => (view = zoomed(view, Math.min(factor, MOST / view.scale), { x: 0, y: 0 }, shown, FRAME));

  function onkeydown(event: KeyboardEvent) {
    const by = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }[event.key];
    if (!by) return;
    event.preventDefault();
    move(by[0]! * STEP_PX, by[1]! * STEP_PX);
  }

  /** Where the pointer that holds the picture was last. */
  let held: { x: number; y: number } | null = null;
  function onpointerdown(event: PointerEvent) {
    held = { x: event.clientX, y: event.clientY };
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
  }
  function onpointermove({ clientX: x, clientY: y }: PointerEvent) {
    if (!held) return;
    move(x - held.x, y - held.y);
    held = { x, y };
  }

  async function save() {
    const { left, top, width, height } = partIn(FRAME, picture, shown, view);
    const side = Math.round(Math.min(SIDE_PX, width));
    const canvas = document.createElement("canvas");
    [canvas.width, canvas.height] = [side, side];
    canvas.getContext("2d")!.drawImage(source!, left, top, width, height, 0, 0, side, side);
    // Photos have no transparent parts; other pictures may.
    const cut = await new Promise<Blob | null>((resolve) =>
      canvas.toBlob(resolve, file.type === "image/jpeg" ? "image/jpeg" : "image/png", 0.92),
    );
    if (!cut) return void (isBroken = true);
    await attempt.run(() => onsave(cut));
  }
</script>

<Dialog title={t.cutPicture} {onclose}>
  {#if isBroken}<p class="note danger" role="alert">{t.notAPicture}</p>
  {:else}
    <!-- The arrow keys move the picture. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions -->
    <div
      class="frame"
      role="group"
      aria-label={t.cutHelp}
      tabindex="0"
      {onkeydown}
      {onpointerdown}
      {onpointermove}
      onpointerup={() => (held = null)}
      onpointercancel={() => (held = null)}
      onwheel={(event) => {
        event.preventDefault();
        zoom(Math.exp(-event.deltaY / 400));
      }}
    >
      {#if source}<img src={source.src} alt="" draggable="false" {@attach laid} />{/if}
      <span class="round"></span>
    </div>
    <p class="soft tiny">{t.cutHelp}</p>
    <label class="line">
      <span>{t.zoom}</span><input
        class="grow"
        type="range"
        min="1"
        max={MOST}
        step="0.05"
        value={view.scale}
        oninput={(event) => zoom(Number(event.currentTarget.value) / view.scale)}
      />
    </label>
  {/if}
  <Failure error={attempt.failure} why={pictureReason} />
  <div class="line end">
    <button class="button" type="button" onclick={onclose}>{t.cancel}</button>
    <button class="button primary" type="button" disabled={!source || attempt.busy} onclick={save}>{t.save}</button>
  </div>
</Dialog>

<style>
  .frame {
    position: relative;
    display: grid;
    place-content: center;
    justify-self: center;
    width: 280px;
    height: 280px;
    overflow: hidden;
    border-radius: var(--radius);
    background: var(--press);
    cursor: grab;
    touch-action: none;
    user-select: none;
  }
  img {
    max-width: none;
  }
  /* People are shown in a circle. */
  .round {
    position: absolute;
    inset: 0;
    border-radius: 50%;
    box-shadow: 0 0 0 200px rgb(0 0 0 / 35%);
    pointer-events: none;
  }
</style>
