const HEARTBEAT_MS = 25_000;
/** From this close code on, a reconnect would fail again. */
const FIRST_FINAL_CODE = 4200;

const newId = () => crypto.randomUUID().replaceAll("-", "");

/** Emoji that differ only in their variation selectors are the same reaction. */
const withoutSelectors = (emoji) => emoji.replace(/[\ufe0e\ufe0f]/g, "");

/** Exponential backoff with jitter, up to 30 seconds. */
function backOff(failures) {
  const longest = Math.min(30_000, 500 * 2 ** failures);
  return new Promise((resolve) => setTimeout(resolve, Math.random() * longest));
}

/** Runs asynchronous tasks one after the other. */
class TaskQueue {
  #last = Promise.resolve();

  run(task) {
    this.#last = this.#last.then(task, task);
    return this.#last;
  }
}

/** Sends REST requests, and repeats each until the server accepts or refuses it. */
class Api {
  isClosed = false;

  constructor(server, token) {
    this.server = server;
    this.token = token;
  }

  async request(path, body) {
    for (let failures = 0; ; failures++) {
      const { status, json } = await this.#attempt(path, body);
      // `stored`: an earlier attempt has stored this message, and its response was lost.
      if (status < 300 || json.code === "stored") return json;
      const isTemporary = status >= 500 || status === 429;
      if (!isTemporary || this.isClosed) throw new Error(json.code ?? "closed");
      await backOff(failures);
    }
  }

  async #attempt(path, body) {
    const options = {
      method: body ? "POST" : "GET",
      headers: { authorization: `Bearer ${await this.token()}`, "content-type": "application/json" },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(30_000),
    };
    try {
      const response = await fetch(`${this.server}/v1/${path}`, options);
      return { status: response.status, json: await response.json() };
    } catch {
      // Without a response, the server counts as unavailable.
      return { status: 503, json: {} };
    }
  }
}

/** Sends one message at a time. The server recognises a repeated request by its `writer` and `n`. */
class Sender {
  #queue = new TaskQueue();
  #writer = newId();
  #n = 0;

  constructor(api, room) {
    this.api = api;
    this.room = room;
  }

  send(kind, body, target) {
    return this.#queue.run(async () => {
      this.#n += 1;
      const entry = { kind, body, target, writer: this.#writer, n: this.#n };
      try {
        return await this.api.request(`rooms/${this.room}/entries`, entry);
      } catch (error) {
        // The refused number leaves a gap, so the next message needs a new writer.
        this.#writer = newId();
        this.#n = 0;
        throw error;
      }
    });
  }
}

/** The loaded messages of a room, as they are now. */
class Messages {
  /** Each message has a `head`: the last entry of the log that its page has included. */
  #bySeq = new Map();
  #names = new Map();
  /** Where the next older page ends, or null if there is none. */
  #older = null;

  constructor(api, room) {
    this.api = api;
    this.room = room;
  }

  /** All messages in the room's order, each with the name of its author. */
  list() {
    const sorted = [...this.#bySeq.values()].sort((a, b) => a.seq - b.seq);
    return sorted.map((message) => ({ ...message, author: this.#names.get(message.from) }));
  }

  /** Replaces the messages by at least as many current ones. Returns where the room's stream continues. */
  async reload() {
    const count = this.#bySeq.size;
    this.#bySeq.clear();
    const newest = await this.#loadPage("");
    while (this.#older && this.#bySeq.size < count) await this.loadOlder();
    return { after: newest.head, incarnation: newest.incarnation };
  }

  async loadOlder() {
    if (this.#older) await this.#loadPage(this.#older);
  }

  async #loadPage(before) {
    const page = await this.api.request(`rooms/${this.room}/timeline?before=${before}`);
    for (const user of page.users) this.#names.set(user.id, user.display_name);
    for (const item of page.items) {
      const reactions = item.reactions?.flatMap((reaction) => reaction.users) ?? [];
      this.#bySeq.set(item.seq, { ...item, head: page.head, reactions });
    }
    this.#older = page.older;
    return page;
  }

  /** Applies the next entry of the room's stream. */
  async apply(entry) {
    const { kind, body } = entry;
    const isReplyInRoom = kind === "reply" && (!body?.thread || body.also_in_room);
    if (kind === "message" || isReplyInRoom) return this.#add(entry);

    const target = this.#bySeq.get(entry.target);
    // A deletion that names no loaded message may undo an edit or a reaction.
    if (kind === "deletion" && !target) return this.reload();
    if (!target || entry.seq <= target.head) return;

    if (kind === "deletion") {
      Object.assign(target, { body: undefined, masked: "deleted", reactions: [] });
    } else if (kind === "edit" && body) {
      Object.assign(target, { body, edited_at: entry.at });
    } else if (kind === "reaction" && typeof body?.emoji === "string") {
      this.#react(target, entry);
    }
  }

  async #add(entry) {
    if (!this.#names.has(entry.from)) {
      const author = await this.api.request(`users/${entry.from}`).catch(() => ({}));
      this.#names.set(entry.from, author.display_name);
    }
    const isInLoadedPart = entry.seq >= (this.#older ?? 0);
    if (isInLoadedPart && !this.#bySeq.has(entry.seq)) {
      this.#bySeq.set(entry.seq, { ...entry, head: entry.seq, reactions: [] });
    }
  }

  #react(message, { seq, from, body }) {
    const emoji = withoutSelectors(body.emoji);
    const isSame = (reaction) => reaction.user === from && withoutSelectors(reaction.emoji) === emoji;
    message.reactions = message.reactions.filter((reaction) => !isSame(reaction));
    if (body.remove !== true) message.reactions.push({ user: from, seq, emoji: body.emoji });
  }
}

/** One open room. It reconnects until it is closed. */
class Chat {
  /** Pages and entries change the messages one at a time. */
  #updates = new TaskQueue();
  #failures = 0;
  #socket;

  constructor(server, room, token, show) {
    this.api = new Api(server, token);
    this.room = room;
    this.show = show;
    this.sender = new Sender(this.api, room);
    this.messages = new Messages(this.api, room);
    this.done = this.#stayConnected();
  }

  send(kind, body, target) {
    return this.sender.send(kind, body, target);
  }

  older() {
    return this.#update(() => this.messages.loadOlder());
  }

  close() {
    this.api.isClosed = true;
    this.#socket?.close();
  }

  #update(change) {
    return this.#updates.run(() => change().finally(() => this.show(this.messages.list())));
  }

  async #stayConnected() {
    try {
      while (!this.api.isClosed) {
        const position = await this.#update(() => this.messages.reload());
        const code = await this.#follow(position, await this.api.token());
        if (code >= FIRST_FINAL_CODE) throw new Error(`closed with ${code}`);
        await backOff(this.#failures++);
      }
    } catch (error) {
      if (!this.api.isClosed) throw error;
    }
  }

  /** Receives the room's stream after this position. Resolves when the connection is lost, with its close code if it has one. */
  async #follow(position, token) {
    if (this.api.isClosed) return;
    const socket = new WebSocket(`${this.api.server.replace("http", "ws")}/v1/socket`);
    this.#socket = socket;
    const send = (frame) => socket.send(JSON.stringify(frame));
    let heartbeat;

    const code = await new Promise((resolve) => {
      const giveUp = () => resolve();
      let awaitsPong = false;
      heartbeat = setInterval(() => {
        if (awaitsPong || socket.readyState !== WebSocket.OPEN) return giveUp();
        awaitsPong = true;
        send({ type: "ping" });
      }, HEARTBEAT_MS);

      socket.onopen = () => send({ type: "identify", token, resume: { [this.room]: { ...position, open: true } } });
      socket.onclose = (event) => resolve(event.code);
      socket.onerror = giveUp;
      socket.onmessage = ({ data }) => {
        const frame = JSON.parse(data);
        if (frame.type === "pong") {
          awaitsPong = false;
          this.#failures = 0;
        } else if (frame.type === "entries") {
          this.#update(() => this.#applyAll(frame.entries)).catch(giveUp);
        } else if (frame.room === this.room && ["gap", "reset", "closed", "error"].includes(frame.type)) {
          // The stream does not continue the loaded messages. The next connection loads them again.
          giveUp();
        }
      };
    });
    clearInterval(heartbeat);
    socket.close();
    return code;
  }

  async #applyAll(entries) {
    for (const entry of entries) await this.messages.apply(entry);
  }
}
