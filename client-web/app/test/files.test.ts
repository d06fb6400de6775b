import { describe, expect, test } from "vitest";
import { columnsOf, durationName, fit, heightOf, kindOf, limitName, otherNameOf, problemOf, sizeName } from "../src/lib/files/files.js";
import { contained, covering, moved, partIn, WHOLE, zoomed } from "../src/lib/files/zoom.js";

const picture = (width: number, height: number) => ({ id: `${width}x${height}`, name: "a.png", type: "image/png", size: 1, width, height });

describe("files", () => {
  test("are pictures only if their size is known, because browsers can't show every format", () => {
    expect(kindOf(picture(10, 10))).toBe("picture");
    expect(["image/heic", "video/mp4", "audio/ogg", "application/pdf"].map((type) => kindOf({ type }))).toEqual([
      "other",
      "video",
      "sound",
      "other",
    ]);
    // A drawing can be a program.
    expect(kindOf({ type: "image/svg+xml", width: 10 })).toBe("other");
  });

  test("take the space of their pictures, however large or narrow they are", () => {
    expect(fit(picture(4000, 3000))).toEqual({ width: 320, height: 240 });
    expect(fit(picture(100, 50))).toEqual({ width: 100, height: 64 });
    expect(fit(picture(1, 60_000))).toEqual({ width: 64, height: 320 });
    expect([{}, { width: 64, height: 128 }].map((size) => fit({ type: "video/mp4", ...size }))).toEqual([
      { width: 320, height: 180 },
      { width: 160, height: 320 },
    ]);
    expect(heightOf([], 700)).toBe(0);
    expect(heightOf([picture(4000, 3000)], 700)).toBe(244);
    expect([1, 2, 3, 4, 5].map(columnsOf)).toEqual([3, 2, 3, 2, 3]);
    expect(heightOf([picture(1, 1), picture(2, 2)], 700)).toBe(162);
  });

  test("have sizes and durations that people read", () => {
    expect([0, 1, 999, 1500, 2_400_000, 12_400_000].map((bytes) => sizeName(bytes, "en"))).toEqual([
      "0 bytes",
      "1 byte",
      "999 bytes",
      "1.5 kB",
      "2.4 MB",
      "12 MB",
    ]);
    expect(sizeName(2_400_000, "de")).toBe("2,4 MB");
    expect([100 * 2 ** 20, 2048 * 2 ** 20, 2 ** 21 - 1, 1536, 0].map((bytes) => limitName(bytes, "en"))).toEqual([
      "100 MiB",
      "2,048 MiB",
      "1.9 MiB",
      "1.5 KiB",
      "0 KiB",
    ]);
    expect([4_000, 65_000, 3_600_000].map(durationName)).toEqual(["0:04", "1:05", "1:00:00"]);
  });

  test("are refused before they are uploaded, if the room does not take them", () => {
    const limits = { file_bytes: 100, left_bytes: 150, files: 2, types: ["image/*", "application/pdf"] };
    const file = (size: number, type = "image/png") => ({ size, type });
    expect(problemOf(file(100), [], limits)).toBeNull();
    expect(problemOf(file(0), [], limits)).toBe("empty");
    expect(problemOf(file(101), [], limits)).toBe("too_large");
    expect(problemOf(file(10, "text/html"), [], limits)).toBe("type");
    expect(problemOf(file(10, ""), [], limits)).toBeNull();
    expect(problemOf(file(60), [file(100)], limits)).toBe("no_space");
    expect(problemOf(file(10), [file(10), file(10)], limits)).toBe("too_many");
    expect(problemOf(file(10, "text/html"), [], { ...limits, types: null })).toBeNull();
  });
});

describe("a picture in its frame", () => {
  const frame = { width: 400, height: 300 };

  test("is shown as a whole, or fills the frame", () => {
    expect(contained({ width: 800, height: 300 }, frame)).toEqual({ width: 400, height: 150 });
    expect(contained({ width: 80, height: 30 }, frame)).toEqual({ width: 80, height: 30 });
    expect(covering({ width: 800, height: 300 }, frame)).toEqual({ width: 800, height: 300 });
  });

  test("is enlarged around a point that stays, and never leaves the frame", () => {
    const near = zoomed(WHOLE, 2, { x: 100, y: 50 }, frame, frame);
    expect(near).toEqual({ scale: 2, x: -100, y: -50 });
    expect(moved(near, 1000, -1000, frame, frame)).toEqual({ scale: 2, x: 200, y: -150 });
    expect(zoomed(near, 0.1, { x: 0, y: 0 }, frame, frame)).toMatchObject({ scale: 1, x: expect.closeTo(0), y: expect.closeTo(0) });
    expect(zoomed(near, 1000, { x: 0, y: 0 }, frame, frame).scale).toBe(8);
  });

  test("can be cut to what the frame shows", () => {
    const [square, source] = [
      { width: 100, height: 100 },
      { width: 2000, height: 1000 },
    ];
    const shown = covering(source, square);
    expect(partIn(square, source, shown, WHOLE)).toEqual({ left: 500, top: 0, width: 1000, height: 1000 });
    expect(partIn(square, source, shown, { scale: 2, x: 150, y: 50 })).toEqual({ left: 0, top: 0, width: 500, height: 500 });
  });
});

test("a file whose message shows another name than it was uploaded with is recognised", () => {
  const other = (shown: string, stored: string) => otherNameOf(shown, `https://chat.example/v1/files/token/${encodeURIComponent(stored)}`);
  expect(other("план 100%.pdf", "план 100%.pdf")).toBeNull();
  expect(other("plan.pdf", "plan.exe")).toBe("plan.exe");
  expect(other("plan.exe.pdf", "plan.exe")).toBe("plan.exe");
  expect(other(`${"я".repeat(60)}.pdf`, "я".repeat(50)), "the URL has only the beginning of a long name").toBeNull();
  expect(other("plan.pdf", `${"a".repeat(96)}.pdf`)).not.toBeNull();
});
