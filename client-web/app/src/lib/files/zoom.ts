/** How a picture lies in its frame: enlarged and moved, but never out of sight. Functions without side effects. */

/** `x` and `y`: how far the middle of the picture is from that of the frame, in pixels. */
export interface View {
  scale: number;
  x: number;
  y: number;
}

export interface Size {
  width: number;
  height: number;
}

export const WHOLE: View = { scale: 1, x: 0, y: 0 };
const MOST = 8;

/** The size of a picture that is shown as a whole; small ones are not enlarged. */
export function contained(picture: Size, frame: Size): Size {
  const scale = Math.min(1, frame.width / picture.width, frame.height / picture.height);
  return { width: picture.width * scale, height: picture.height * scale };
}

/** The size of a picture that fills the frame, and is cut at two sides. */
export function covering(picture: Size, frame: Size): Size {
  const scale = Math.max(frame.width / picture.width, frame.height / picture.height);
  return { width: picture.width * scale, height: picture.height * scale };
}

/** The part of the picture that the frame shows, in pixels of the picture itself. */
export function partIn(frame: Size, picture: Size, shown: Size, { scale, x, y }: View): Size & { left: number; top: number } {
  const ratio = picture.width / (shown.width * scale);
  return {
    left: ((shown.width * scale - frame.width) / 2 - x) * ratio,
    top: ((shown.height * scale - frame.height) / 2 - y) * ratio,
    width: frame.width * ratio,
    height: frame.height * ratio,
  };
}

/** The picture moved, so that it still fills the frame as far as it can. `shown`: its size at scale 1. */
export function moved(view: View, dx: number, dy: number, shown: Size, frame: Size): View {
  const within = (value: number, size: number, room: number) => {
    const most = Math.max(0, (size * view.scale - room) / 2);
    return Math.min(most, Math.max(-most, value));
  };
  return { scale: view.scale, x: within(view.x + dx, shown.width, frame.width), y: within(view.y + dy, shown.height, frame.height) };
}

/** The picture enlarged by a factor. The point `at`, from the middle of the frame, stays where it is. */
export function zoomed(view: View, factor: number, at: { x: number; y: number }, shown: Size, frame: Size, least = 1): View {
  const scale = Math.min(MOST, Math.max(least, view.scale * factor));
  const ratio = scale / view.scale;
  return moved({ scale, x: at.x - (at.x - view.x) * ratio, y: at.y - (at.y - view.y) * ratio }, 0, 0, shown, frame);
}
