import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { decodeServer } from "@rookery/sdk";
import { ERROR_CODES } from "../src/protocol/errorcodes.js";
import { TRANSIENT_CODES } from "../src/protocol/wire.js";
import { comeBack } from "../src/protocol/close.js";
import { SERVER_SHAPES } from "../src/protocol/decode.js";
import { CLIENT_SHAPES, decodeClient } from "./clientframes.js";
import { RATES } from "./fake.js";

const folder = new URL("../../../protocol/fixtures/", import.meta.url);
const read = (side: string) =>
  readdirSync(new URL(`${side}/`, folder))
    .filter((name) => name.endsWith(".json"))
    .map((name) => [name, readFileSync(new URL(`${side}/${name}`, folder), "utf8")] as const);

for (const [side, decode, shapes] of [
  ["client", decodeClient, CLIENT_SHAPES],
  ["server", decodeServer, SERVER_SHAPES],
] as const) {
  describe(`the ${side}'s fixtures`, () => {
    // What a client has to ask for is in a folder of its own.
    const fixtures = [...read(side), ...read("optional").filter(([name]) => /^(identify|open|authors)/.test(name) === (side === "client"))];

    test.each(fixtures)("%s decodes and encodes to the same JSON", (_name, text) => {
      const frame = JSON.parse(text) as { type: string };
      // The server always sends `rates`, which its fixture of `welcome` may lack.
      const complete = frame.type === "welcome" ? { rates: RATES, ...frame } : frame;
      expect(decode(JSON.stringify(complete))).toEqual(complete);
    });

    test("cover every kind of frame, and no other", () => {
      const kinds = new Set(fixtures.map(([, text]) => (JSON.parse(text) as { type: string }).type));
      expect([...kinds].sort()).toEqual(Object.keys(shapes).sort());
    });
  });
}

test("an unknown kind, a wrong field and a fractional counter are refused", () => {
  expect(() => decodeServer('{"type":"dance"}')).toThrow("unknown frame type");
  expect(() => decodeServer('{"type":"toString"}')).toThrow("unknown frame type");
  expect(() => decodeServer('{"type":"pong"}')).toThrow("pong.server_time");
  expect(() => decodeServer('{"type":"pong","server_time":1.5}')).toThrow("whole number");
  expect(() => decodeServer("[]")).toThrow();
  expect(() => decodeServer("{")).toThrow("not JSON");
});

test("unknown fields are ignored", () => {
  expect(decodeServer('{"type":"pong","server_time":1,"mood":"good"}')).toMatchObject({ type: "pong" });
});

test("the error codes are those of the server's crate", () => {
  const { errors } = JSON.parse(readFileSync(new URL("codes.json", folder), "utf8")) as { errors: Record<string, { transient: boolean }> };
  expect([...ERROR_CODES].sort()).toEqual(Object.keys(errors).sort());
  const transient = Object.keys(errors).filter((code) => errors[code]!.transient);
  expect([...TRANSIENT_CODES].sort()).toEqual(transient.sort());
});

test("the close codes are those of the server's crate", () => {
  const { closes } = JSON.parse(readFileSync(new URL("codes.json", folder), "utf8")) as {
    closes: Record<string, { code: number; come_back: string }>;
  };
  for (const [name, { code, come_back }] of Object.entries(closes)) expect([name, comeBack(code)]).toEqual([name, come_back]);
  expect([1006, 4000, 4099, 4100, 4199, 4200].map(comeBack)).toEqual([
    "resume",
    "resume",
    "resume",
    "reauthenticate",
    "reauthenticate",
    "no",
  ]);
});
