/** A stand-in for an OpenAI-compatible server, whose streamed completions a test writes. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { until } from "../server.js";

interface CompletionRequest {
  model: string;
  stream: boolean;
  messages: { role: string; content: string }[];
}

export class Completion {
  isClosed = false;

  constructor(
    readonly request: CompletionRequest,
    private readonly response: ServerResponse,
  ) {
    response.on("close", () => (this.isClosed = true)).writeHead(200, { "content-type": "text/event-stream" });
    this.#chunk([{ index: 0, delta: { role: "assistant", content: null } }]);
  }

  write(content: string): this {
    this.#chunk([{ index: 0, delta: { content } }]);
    return this;
  }

  end(): void {
    this.#chunk([{ index: 0, delta: {}, finish_reason: "stop" }]);
    // A chunk with usage figures has no choices.
    this.#chunk([]);
    this.response.end("data: [DONE]\n\n");
  }

  #chunk(choices: object[]): void {
    this.response.write(
      `data: ${JSON.stringify({ id: "1", object: "chat.completion.chunk", created: 0, model: this.request.model, choices })}\n\n`,
    );
  }
}

/** The model responds to this question with 400. */
export const REFUSED_QUESTION = "More than the context holds";

export class Model {
  /** The completions that `next` has not returned yet. */
  readonly waiting: Completion[] = [];
  readonly #server = createServer(async (request, response) => {
    if (request.url !== "/v1/chat/completions") return void response.writeHead(404).end();
    const body = (await json(request)) as CompletionRequest;
    if (body.messages.at(-1)?.content === REFUSED_QUESTION) response.writeHead(400).end();
    else this.waiting.push(new Completion(body, response));
  });

  /** Returns the environment that leads the client libraries here. */
  async listen(): Promise<Record<string, string>> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return {
      OPENAI_BASE_URL: `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/v1`,
      OPENAI_API_KEY: "none",
      MODEL: "stand-in",
    };
  }

  next(): Promise<Completion> {
    return until(() => this.waiting.shift(), "a request to the model", 90_000);
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }
}
