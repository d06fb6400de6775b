/** Estimates for the lines of a message list that are not rendered. */
import { listOf } from "../messages/cards.js";
import { heightOf } from "../files/files.js";
import type { Line } from "./lines.js";

/** The height of a line in pixels, as well as one can tell without rendering it. */
export function estimateHeight(line: Line, width: number): number {
  if (line.type !== "message") return line.type === "day" || line.type === "new" ? 36 : 30;
  const letters = Math.max(20, (Math.min(width, 736) - 60) / 7.2);
  const rows =
    !line.text && line.files.length
      ? 0
      : line.text.length < letters
        ? 1
        : line.text.split("\n").reduce((sum, row) => sum + Math.max(1, Math.ceil(row.length / letters)), 0);
  return (
    rows * 22 +
    4 +
    (line.heading ? 26 : 0) +
    (line.reactions.length ? 34 : 0) +
    (line.replyTo === null ? 0 : 26) +
    (line.thread ? 30 : 0) +
    heightOf(line.files, width - 80) +
    listOf(line.body["cards"]).length * 36
  );
}
