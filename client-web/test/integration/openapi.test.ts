/**
 * Compares the SDK's REST types with the server's OpenAPI document. `openapi-typescript` turns the document into types, and the compiler
 * finds each call of `ask` in the SDK with its method, path, request body and response type.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import openapiTS, { astToString } from "openapi-typescript";
import ts from "typescript";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Server } from "../server.js";

const source = (name: string) => fileURLToPath(new URL(`../../sdk/src/${name}.ts`, import.meta.url));

/** Differences that are intended. */
const INTENDED = [
  // The SDK adds these fields when it decrypts an entry.
  /\.(encryption|sealed) is not documented/,
  // The descriptor of a file has its keys only inside a sealed message.
  /files response\.encrypted is not documented/,
  // One type serves all rooms, but only the user's own have the fields of a backend.
  /^(POST \/v1\/rooms|PATCH \/v1\/rooms\/\{\}(\/permissions)?|GET \/v1\/rooms\/public|GET \/v1\/search|GET \/v1\/users\/\{\}\/rooms) response\S*\.(external_id|data|trusted) is not documented/,
  // One type serves all lists, also those with a single page.
  /response\.next is not documented/,
  // The document allows more values than the server sends.
  /\.(bot|guest|external|system|verified): boolean is not true/,
  /\.(masked|level): string is not/,
  /members response\.items\[\]\.state: .*"none" is not/,
  /\/me\/scheduled\S* response\S*\.(state|repeat\.every): string is not/,
  /\.quiet_days\.days\[\]: string is not/,
  // The document has one schema for the inbox and its states. Only states have the kind `message`, and they always have `unread`.
  /^GET \/v1\/inbox response\.items\[\]\.kind: .*"message"/,
  /\/inbox(\/states)? response\.items\[\]\.unread may be missing/,
  // The document has one schema for the response that creates a secret and for those without it.
  /^POST .*\/(tokens|hooks|renew|outgoing-hooks|commands) response\.(token|url|secret) may be missing/,
  // The SDK accepts the browser's `PushSubscriptionJSON`, whose fields are all optional.
  /^PUT \/v1\/me\/push request\..* may be missing/,
];

interface Call {
  /** Such as `GET /v1/rooms/{}`. */
  route: string;
  request: ts.Type | undefined;
  response: ts.Type;
}

let server: Server;
let checker: ts.TypeChecker;
let calls: Call[];
/** The generated type of each route's operation. */
const operations = new Map<string, ts.Type>();

const fieldsOf = (type: ts.Type) => new Map(checker.getPropertiesOfType(type).map((field) => [field.name, field]));
const typeOf = (field: ts.Symbol) => checker.getNonNullableType(checker.getTypeOfSymbol(field));
/** The document does not tell a missing field from one that is `null`, so both count as optional. */
const isOptional = (field: ts.Symbol) =>
  !!(field.flags & ts.SymbolFlags.Optional) || checker.isTypeAssignableTo(checker.getNullType(), checker.getTypeOfSymbol(field));
const isObject = (type: ts.Type): boolean => (type.isIntersection() ? type.types.every(isObject) : !!(type.flags & ts.TypeFlags.Object));

/** The type at a path of field names; undefined if there is none. */
function typeAt(type: ts.Type | undefined, ...names: string[]): ts.Type | undefined {
  return names.reduce((outer, name) => {
    const field = outer && fieldsOf(outer).get(name);
    return field && !(typeOf(field).flags & ts.TypeFlags.Never) ? typeOf(field) : undefined;
  }, type);
}

/** The paths that an expression can have, without a query. A part whose type is a union of literals gives one path for each. */
function pathsOf(path: ts.Expression): string[] {
  if (!ts.isTemplateExpression(path)) return [(path as ts.StringLiteral).text];
  return path.templateSpans
    .reduce(
      (starts, { expression, literal }) => {
        const type = checker.getTypeAtLocation(expression);
        const parts = type.isUnion()
          ? type.types.map((one) => (one as ts.StringLiteralType).value)
          : [expression.getText().startsWith("query(") ? "" : "{}"];
        return starts.flatMap((start) => parts.map((part) => start + part + literal.text));
      },
      [path.head.text],
    )
    .map((whole) => whole.split("?")[0]!);
}

function callsIn(node: ts.Node): Call[] {
  if (!ts.isCallExpression(node) || !/^(this\.)?ask$/.test(node.expression.getText())) return node.getChildren().flatMap(callsIn);
  const [method, path, body] = node.arguments;
  const types = { request: body && checker.getTypeAtLocation(body), response: checker.getTypeFromTypeNode(node.typeArguments![0]!) };
  return pathsOf(path!).map((one) => ({ route: `${(method as ts.StringLiteral).text} ${one}`, ...types }));
}

/** How a type of the SDK differs from the document's. */
function differences(own: ts.Type, documented: ts.Type, isRequest: boolean, place: string): string[] {
  if (checker.isArrayType(own) && checker.isArrayType(documented)) {
    return differences(own.getNumberIndexType()!, documented.getNumberIndexType()!, isRequest, `${place}[]`);
  }
  if (!isObject(own) || !isObject(documented)) {
    const [from, to] = isRequest ? [own, documented] : [documented, own];
    return checker.isTypeAssignableTo(from, to) ? [] : [`${place}: ${checker.typeToString(from)} is not ${checker.typeToString(to)}`];
  }
  const [ownFields, documentedFields] = [fieldsOf(own), fieldsOf(documented)];
  const [sent, needed] = isRequest ? [ownFields, documentedFields] : [documentedFields, ownFields];
  const missing = [...needed].filter(([name, field]) => !isOptional(field) && (!sent.has(name) || isOptional(sent.get(name)!)));
  return [
    ...missing.map(([name]) => `${place}.${name} may be missing`),
    ...[...ownFields].flatMap(([name, field]) => {
      const other = documentedFields.get(name);
      if (!other) return documented.getStringIndexType() ? [] : [`${place}.${name} is not documented`];
      return differences(typeOf(field), typeOf(other), isRequest, `${place}.${name}`);
    }),
  ];
}

function differencesOf({ route, request, response }: Call): string[] {
  const operation = operations.get(route);
  if (!operation) return [`${route} is not documented`];
  const body = typeAt(operation, "requestBody", "content", "application/json");
  const result = ["200", "201"].map((status) => typeAt(operation, "responses", status, "content", "application/json")).find(Boolean);
  const isUsed = !(response.flags & ts.TypeFlags.Void);
  if (isUsed && !result) return [`${route} has no response`];
  return [
    ...(body && request ? differences(request, body, true, `${route} request`) : []),
    ...(isUsed ? differences(response, result!, false, `${route} response`) : []),
  ];
}

beforeAll(async () => {
  server = await new Server().start();
  const generated = join(server.folder, "openapi.ts");
  const document = await (await fetch(`${server.url}/v1/openapi.json`)).text();
  writeFileSync(generated, astToString(await openapiTS(JSON.parse(document), { defaultNonNullable: false, emptyObjectsUnknown: true })));
  const files = ["rest/rest", "rest/integrations", "rest/scheduled", "signin/flows", "signin/setup", "signin/credentials"].map(source);
  const options = { strict: true, target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.NodeNext, types: [] };
  const program = ts.createProgram([generated, ...files], options);
  checker = program.getTypeChecker();
  calls = files.flatMap((file) => callsIn(program.getSourceFile(file)!));
  const paths = checker.tryGetMemberInModuleExports("paths", checker.getSymbolAtLocation(program.getSourceFile(generated)!)!)!;
  for (const [path, field] of fieldsOf(checker.getDeclaredTypeOfSymbol(paths))) {
    for (const method of ["get", "put", "post", "patch", "delete"]) {
      const operation = typeAt(typeOf(field), method);
      if (operation) operations.set(`${method.toUpperCase()} ${path.replace(/\{\w+\}/g, "{}")}`, operation);
    }
  }
});
afterAll(() => server.stop());

test("the SDK's requests and responses match the OpenAPI document", () => {
  expect(calls.length).toBeGreaterThan(90);
  expect(calls.flatMap(differencesOf).filter((difference) => !INTENDED.some((pattern) => pattern.test(difference)))).toEqual([]);
});

test("the comparison finds wrong routes, fields and types", () => {
  const call = (route: string) => calls.find((one) => one.route === route)!;
  expect(differencesOf({ ...call("GET /v1/me"), route: "GET /v1/you" })).toEqual(["GET /v1/you is not documented"]);
  expect(differencesOf({ ...call("POST /v1/rooms"), route: "POST /v1/bots" })).toEqual(
    expect.arrayContaining(["POST /v1/bots request.visibility is not documented", "POST /v1/bots response.history may be missing"]),
  );
  expect(differencesOf({ ...call("GET /v1/rooms/{}/threads"), route: "GET /v1/threads" }).join()).toMatch(
    /items\[\]\.root: .* is not number/,
  );
});

test("the SDK has every route that manages bots, webhooks and commands", () => {
  const routes = [...operations.keys()].filter((route) => /\/v1\/bots|\/v1\/rooms\/\{\}\/(hooks|outgoing-hooks|commands)/.test(route));
  expect(routes.length).toBeGreaterThan(20);
  expect(calls.map(({ route }) => route)).toEqual(expect.arrayContaining(routes));
});
