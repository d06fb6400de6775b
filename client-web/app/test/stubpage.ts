/** Stubs the page and its timers. Import it first, because the app's modules use them when they load. */
import { vi } from "vitest";

vi.useFakeTimers();
const addEventListener = () => {};
const page = {
  localStorage: null,
  addEventListener,
  document: { addEventListener },
  location: new URL("http://127.0.0.1/"),
  navigator: { userAgent: "" },
};
for (const [name, value] of Object.entries(page)) vi.stubGlobal(name, value);
