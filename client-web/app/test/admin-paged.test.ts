/** The paged lists of the administrators' page. */
import type { List } from "@rookery/sdk";
import { expect, test, vi } from "vitest";
import { Paged, type Cursor } from "../src/admin/paged.js";

const newList = () => new Paged<string>((item) => item);
const settled = (list: Paged<string>) => vi.waitFor(() => expect(list.state.busy).toBe(false));
/** A source whose cursors are the numbers of its pages. */
const pages = (...all: string[][]) =>
  vi.fn(async (cursor: Cursor): Promise<List<string>> => {
    const at = Number(cursor);
    return { items: all[at]!, next: at + 1 < all.length ? String(at + 1) : null };
  });

function delayed() {
  let respond!: (page: List<string>) => void;
  const response = new Promise<List<string>>((resolve) => (respond = resolve));
  return {
    source: vi.fn(() => response),
    respond: (page: List<string>) => {
      respond(page);
      return response;
    },
  };
}

test("empty pages are skipped, and an item on two pages is listed once", async () => {
  const list = newList();
  list.show(pages([], [], ["a", "b"], [], ["b"], ["b", "c"], []));
  await settled(list);
  expect(list.state).toMatchObject({ items: ["a", "b"], next: "3" });
  await list.more();
  expect(list.state).toMatchObject({ items: ["a", "b", "c"], next: "6" });
  await list.more();
  expect(list.state).toMatchObject({ items: ["a", "b", "c"], next: null });
});

test("the old items stay until a search has a result, and a late response to an earlier search is ignored", async () => {
  const [list, slow] = [newList(), delayed()];
  list.show(pages(["old"]));
  await settled(list);
  list.show(slow.source);
  expect(list.state.items).toEqual(["old"]);
  list.show(pages(["new"]));
  await settled(list);
  await slow.respond({ items: ["late"] });
  expect(list.state.items).toEqual(["new"]);
});

test("a list that is no longer shown requests no further pages", async () => {
  const slow = delayed();
  newList().show(slow.source)();
  await slow.respond({ items: [], next: "1" });
  expect(slow.source).toHaveBeenCalledOnce();
});

test("a failed search removes the results of the search before, and is continued at the page that failed", async () => {
  const [list, source, failure] = [newList(), pages([], ["found"]), new Error("unreachable")];
  list.show(pages(["old"]));
  await settled(list);
  source.mockResolvedValueOnce({ items: [], next: "1" }).mockRejectedValueOnce(failure);
  list.show(source);
  await settled(list);
  expect(list.state).toMatchObject({ items: null, failure });
  await list.more();
  expect(list.state).toMatchObject({ items: ["found"], failure: null });
  expect(source.mock.calls.flat()).toEqual([null, "1", "1"]);
});

test("short pages are followed until there are enough new items", async () => {
  const list = new Paged<string>((item) => item, 2);
  list.show(pages(["a"], [], ["b"], ["c"], []));
  await settled(list);
  expect(list.state).toMatchObject({ items: ["a", "b"], next: "3" });
  await list.more();
  expect(list.state).toMatchObject({ items: ["a", "b", "c"], next: null, busy: false });
});
