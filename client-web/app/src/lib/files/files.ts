/** What the application makes of files: their kind, their size in words, and the space that pictures take. Functions without side effects. */
import type { FileInfo, UploadLimits } from "@rookery/sdk";

export type FileKind = "picture" | "video" | "sound" | "other";

/** Pixels that a single picture or video takes at most, in both directions. The server's small pictures are as large. */
export const PICTURE_PX = 320;
/** Pixels that one takes at least: narrower ones are cut, so that they can be seen and pressed. */
const LEAST_PX = 64;
/** Between the pictures of one message. */
export const GAP_PX = 4;
/** The height of a line for a file that is no picture. */
const ROW_PX = 56;

/** A picture or video has a size; without one, browsers may not know its format. */
export function kindOf({ type, width }: Pick<FileInfo, "type" | "width">): FileKind {
  const [kind] = type.split("/");
  if (kind === "image" && width && type !== "image/svg+xml") return "picture";
  return kind === "video" ? "video" : kind === "audio" ? "sound" : "other";
}

/** The space of a single picture or video. Small videos are enlarged, so that there is room for their buttons. */
export function fit(file: Pick<FileInfo, "type" | "width" | "height">, most = PICTURE_PX): { width: number; height: number } {
  const { width = 16, height = 9 } = file;
  const isVideo = kindOf(file) === "video";
  const scale = Math.min(isVideo ? Infinity : 1, most / width, most / height);
  const least = isVideo ? most / 2 : LEAST_PX;
  return { width: Math.max(least, Math.round(width * scale)), height: Math.max(least, Math.round(height * scale)) };
}

/** Larger pictures move in the list only when somebody asks for it. */
export const MOVING_BYTES = 8_000_000;

/** Whether pictures of this type can move. Their links say which do. */
export const mayMove = ({ type }: Pick<FileInfo, "type">): boolean => ["image/gif", "image/png", "image/webp"].includes(type);

/** Pictures beside each other, if there are several. */
export const columnsOf = (count: number): number => (count === 2 || count === 4 ? 2 : 3);

/** The height of all files of a message in pixels, where a line has this width. */
export function heightOf(files: readonly FileInfo[], width: number): number {
  const pictures = files.filter((file) => kindOf(file) === "picture");
  const most = Math.min(PICTURE_PX, width);
  const rows = files
    .filter((file) => kindOf(file) !== "picture")
    .reduce((sum, file) => sum + GAP_PX + (kindOf(file) === "video" ? fit(file, most).height : ROW_PX), 0);
  if (pictures.length < 2) return rows + (pictures[0] ? fit(pictures[0], most).height + GAP_PX : 0);
  const columns = columnsOf(pictures.length);
  const side = (most - GAP_PX * (columns - 1)) / columns;
  return rows + Math.ceil(pictures.length / columns) * (side + GAP_PX);
}

const UNITS = ["byte", "kilobyte", "megabyte", "gigabyte"] as const;

/** Such as "2.4 MB", in the user's language. */
export function sizeName(bytes: number, locale?: string): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  const value = bytes / 1000 ** power;
  return new Intl.NumberFormat(locale, {
    style: "unit",
    unit: UNITS[power]!,
    unitDisplay: power ? "short" : "long",
    maximumFractionDigits: value < 10 && power ? 1 : 0,
  }).format(value);
}

/** A limit, or what is left of one, in the unit in which operators set it: "100 MiB". Never rounded up. */
export function limitName(bytes: number, locale?: string): string {
  const [unit, value] = bytes >= 2 ** 20 ? ["MiB", bytes / 2 ** 20] : ["KiB", bytes / 2 ** 10];
  return `${new Intl.NumberFormat(locale).format(Math.floor(value * 10) / 10)} ${unit}`;
}

/** Such as "1:05". */
export function durationName(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return (parts[0] ? parts : parts.slice(1)).map((part, at) => (at ? String(part).padStart(2, "0") : part)).join(":");
}

/** The server cuts the name in a file's URL to 100 bytes, at the end of a character. */
const CUT_NAME_BYTES = 97;

/**
 * The name with which a file was uploaded, if its message shows another; otherwise null. Browsers save a file under the former, and the
 * sender can write anything as the latter. `url`: the file's download URL, which ends with its name.
 */
export function otherNameOf(shown: string, url: string): string | null {
  const stored = decodeURIComponent(new URL(url).pathname.split("/").at(-1)!);
  const mayBeCut = new TextEncoder().encode(stored).length >= CUT_NAME_BYTES;
  return shown === stored || (mayBeCut && shown.startsWith(stored)) ? null : stored;
}

/** Why a file can't be sent. */
export type Problem = "empty" | "too_large" | "no_space" | "type" | "too_many";

/** Whether a room takes a file, beside those that are chosen already; null if it does. The server decides about files without a type. */
export function problemOf(file: Pick<File, "size" | "type">, chosen: readonly Pick<File, "size">[], limits: UploadLimits): Problem | null {
  const { file_bytes, left_bytes = Infinity, files, types } = limits;
  if (file.size === 0) return "empty";
  if (file.size > file_bytes) return "too_large";
  const isAllowed = (allowed: string) => allowed === file.type || (allowed.endsWith("/*") && file.type.startsWith(allowed.slice(0, -1)));
  if (types && file.type && !types.some(isAllowed)) return "type";
  if (chosen.length >= files) return "too_many";
  return chosen.reduce((sum, one) => sum + one.size, file.size) > left_bytes ? "no_space" : null;
}
