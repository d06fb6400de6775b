/** Runs the library: the few calls of WASI that it makes, with standard input and output in memory. */

/** A JSON value, and any bytes. */
export type Message<T> = [value: T, bytes?: Uint8Array];

const STDOUT = 1;
const NEWLINE = 10;

/** Returns the function that gives the library a message and returns its answer. It throws if the library panics. */
export async function instantiate<In, Out>(module: WebAssembly.Module): Promise<(message: Message<In>) => Required<Message<Out>>> {
  let input: Uint8Array = new Uint8Array();
  let output: Uint8Array[] = [];
  const view = (): DataView => new DataView(exports.memory.buffer);
  const bytesAt = (at: number, length: number): Uint8Array<ArrayBuffer> => new Uint8Array(exports.memory.buffer, at, length);

  /** Passes each buffer of a list to `use`, and stores the sum of the results. */
  function transfer(list: number, count: number, sumAt: number, use: (buffer: Uint8Array) => number): void {
    let sum = 0;
    for (let at = list; at < list + 8 * count; at += 8) sum += use(bytesAt(view().getUint32(at, true), view().getUint32(at + 4, true)));
    view().setUint32(sumAt, sum, true);
  }

  // WebAssembly takes `undefined` for 0, which means success.
  const wasi_snapshot_preview1 = {
    fd_read(_file: number, list: number, count: number, sumAt: number): void {
      transfer(list, count, sumAt, (buffer) => {
        const part = input.subarray(0, buffer.length);
        buffer.set(part);
        input = input.subarray(part.length);
        return part.length;
      });
    },
    fd_write(file: number, list: number, count: number, sumAt: number): void {
      transfer(list, count, sumAt, (buffer) => {
        if (file === STDOUT) output.push(buffer.slice());
        return buffer.length;
      });
    },
    random_get(at: number, length: number): void {
      crypto.getRandomValues(bytesAt(at, length));
    },
    clock_time_get(_clock: number, _precision: bigint, at: number): void {
      view().setBigUint64(at, BigInt(Date.now()) * 1_000_000n, true);
    },
    environ_sizes_get(countAt: number, sizeAt: number): void {
      for (const at of [countAt, sizeAt]) view().setUint32(at, 0, true);
    },
    environ_get(): void {},
    proc_exit(status: number): never {
      throw new Error(`exit status ${status}`);
    },
  };
  const instance = await WebAssembly.instantiate(module, { wasi_snapshot_preview1 });
  const exports = instance.exports as { memory: WebAssembly.Memory; step(): void };

  return ([value, bytes = new Uint8Array()]) => {
    input = concat([new TextEncoder().encode(`${JSON.stringify(value)}\n`), bytes]);
    output = [];
    exports.step();
    const answer = concat(output);
    const end = answer.indexOf(NEWLINE);
    return [JSON.parse(new TextDecoder().decode(answer.subarray(0, end))) as Out, answer.slice(end + 1)];
  };
}

function concat(parts: Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}
