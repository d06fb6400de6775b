import type { Rookery } from "@rookery/sdk";
import { afterEach, expect, test, vi } from "vitest";
import { awayWhenHidden, followVisibility } from "../src/push/away.js";

afterEach(() => void vi.unstubAllGlobals());

test("a user is away while the tab is hidden, unless they have chosen a status", () => {
  const document = Object.assign(new EventTarget(), { hidden: true });
  vi.stubGlobal("document", document);
  const [listeners, set] = [new Map<string, (event: object) => void>(), [] as string[]];
  followVisibility(awayWhenHidden({ on: listeners.set.bind(listeners), setStatus: set.push.bind(set) } as unknown as Rookery));
  const hide = (hidden: boolean) => Object.assign(document, { hidden }).dispatchEvent(new Event("visibilitychange"));
  hide(false);
  listeners.get("status")!({ status: "dnd" });
  hide(true);
  expect(set).toEqual(["away", "online"]);
});
