/** The check that the build works in the oldest browsers. */
import { readFileSync } from "node:fs";
import { parseAst } from "vite";
import { expect, test } from "vitest";
import { OLDEST, tooNew } from "../../browsers.js";

test("calls that Safari 16 lacks are found, unless they are optional or the code's own", () => {
  const code = `
    URL.canParse(text); Object.groupBy(all, key); menu.showPopover(); new CloseWatcher(); /[\\w--a]/v;
    new URL(text); all.findLast(isNew); menu.hidePopover?.(); class Sets { union() {} } sets.union();`;
  expect(tooNew(parseAst(code))).toEqual([
    "URL.canParse",
    ".canParse",
    "Object.groupBy",
    ".groupBy",
    ".showPopover",
    "CloseWatcher",
    "RegExp.unicodeSets",
  ]);
});

test("the README names the oldest browsers", () => {
  const readme = readFileSync(new URL("../../../README.md", import.meta.url), "utf8").replace(/\s+/g, " ");
  expect(readme).toContain(`Chrome ${OLDEST.chrome}, Firefox ${OLDEST.firefox} and Safari ${OLDEST.safari}`);
});
