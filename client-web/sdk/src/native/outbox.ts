/** The outbox's {@link Store} as one record, because key-value storage has no transactions. */
import type { Id } from "../protocol/wire.js";
import type { Change, Store, StoredSend, StoredSendQueue } from "../storage/store.js";
import type { Records } from "./records.js";

const RECORD = "outbox";

type Tables = Required<Omit<Change, "forget">>;

/** The rows of both lists. A new row replaces the old row with the same key. */
const merge = <Row>(rows: Row[], news: Row[] = [], key: (row: Row) => string): Row[] => [
  ...new Map([...rows, ...news].map((row) => [key(row), row])).values(),
];

/** See the top of this file. */
export class RecordStore implements Store {
  constructor(private readonly records: Records) {}

  writers(user: Id): Promise<Id[]> {
    return this.#use(({ writers }) => writers.filter((writer) => writer.user === user).map(({ id }) => id));
  }

  lanes(writer: Id): Promise<StoredSendQueue[]> {
    return this.#use(({ lanes }) => lanes.filter((lane) => lane.writer === writer));
  }

  sends(user: Id): Promise<StoredSend[]> {
    return this.#use(({ sends }) => sends.filter((send) => send.user === user));
  }

  commit(change: Change): Promise<void> {
    return this.#use(({ writers, lanes, sends }) =>
      this.#write({
        writers: merge(writers, change.writers, ({ id }) => id),
        lanes: merge(lanes, change.lanes, ({ writer, room }) => `${writer} ${room}`),
        sends: merge(sends, change.sends, ({ local }) => local).filter(({ local }) => !change.forget?.includes(local)),
      }),
    );
  }

  clear(user: Id): Promise<void> {
    const others = <Row extends { user: Id }>(rows: Row[]): Row[] => rows.filter((row) => row.user !== user);
    return this.#use(({ writers, lanes, sends }) => this.#write({ writers: others(writers), lanes: others(lanes), sends: others(sends) }));
  }

  #use<T>(work: (tables: Tables) => Promise<T> | T): Promise<T> {
    return this.records.inTurn(RECORD, async () =>
      work({ writers: [], lanes: [], sends: [], ...(await this.records.read<Tables>(RECORD)) }),
    );
  }

  #write(tables: Tables): Promise<void> {
    return this.records.set(RECORD, JSON.stringify(tables));
  }
}
