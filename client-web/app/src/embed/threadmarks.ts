/** The elements show replies of threads among the other messages, so reading a room has to move the read marks of its threads, too. */
import { threadOf, type Entry, type Id, type Rookery, type Seq } from "@rookery/sdk";
import { Refreshes } from "../../../sdk/src/rooms/refreshes.js";

interface Mark {
  room: Id;
  root: Seq;
  read: Seq;
  isSent: boolean;
}

export class ThreadMarks {
  /** By room and thread. */
  readonly #marks = new Map<string, Mark>();
  readonly #refreshes: Refreshes;

  constructor(private readonly rookery: Rookery) {
    const { connection } = rookery;
    this.#refreshes = new Refreshes(connection.platform, connection);
    connection.on("ready", () => {
      for (const [key, mark] of this.#marks) if (!mark.isSent) this.#send(key, mark);
    });
  }

  /** The user has seen these entries, oldest first, up to `upto`. */
  seen(room: Id, entries: readonly Entry[], upto: Seq): void {
    const lastReplies = new Map(entries.filter(({ seq }) => seq <= upto).map((entry) => [threadOf(entry), entry.seq]));
    for (const [root, read] of lastReplies) {
      const key = `${room} ${root}`;
      if (root !== null && read > (this.#marks.get(key)?.read ?? 0)) this.#send(key, { room, root, read, isSent: false });
    }
  }

  #send(key: string, mark: Mark): void {
    this.#marks.set(key, mark);
    this.#refreshes.run(key, async () => {
      await this.rookery.rest.changeThread(mark.room, mark.root, { read: mark.read });
      mark.isSent = true;
    });
  }
}
