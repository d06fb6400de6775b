/** The numbers of accounts by kind and state. */
import type { Cursor, PageSource } from "../paged.js";
import type { AccountCount, AccountFilter } from "../resources.js";

/** Each page counts a part of the accounts. */
export async function loadCounts(source: PageSource<AccountCount>, cursor: Cursor = null): Promise<AccountCount[]> {
  const { items, next } = await source(cursor);
  return next ? [...items, ...(await loadCounts(source, next))] : items;
}

/** The number of accounts that the server lists with this filter. */
export const countOf = (counts: AccountCount[], { kind, state }: AccountFilter): number =>
  counts
    .filter((one) => (kind ? one.kind === kind : one.kind !== "backend_user") && (!state || one.state === state))
    .reduce((sum, { count }) => sum + count, 0);
