/** The SDK, the element and the Python package keep the public surface of all releases. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { beforeAll, expect, it } from "vitest";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
/** The public surface of all releases; `make surface` adds new lines. */
const RELEASED = here("../../../tests/surface/released");

/** Released signatures that now accept more, or are written differently. A `Rookery` implements the unexported interface `Client`. */
const WIDENED: Record<string, string> = {
  'BackendEvent.type: Kind | "block" | "erasure" | "report" | "unblock" | "unread"':
    'BackendEvent.type: Kind | "block" | "erasure" | "report" | "unattended" | "unblock" | "unread"',
  'Backend.putStaff: (ExternalId, string, ?Pick<MemberChange, "unread">) => Promise<void>':
    "Backend.putStaff: (ExternalId, string, ?MemberChange) => Promise<void>",
  "TextItem = str | dict[str, str] | None": "TextItem = str | Mapping[str, str | dict[str, Any]] | None",
  "Rookery.send: (string, string | Body, ?{ kind?: Kind; target?: number; traceparent?: string; }) => string":
    "Rookery.send: (string, string | Body, ?{ kind?: Kind; target?: number; traceparent?: string; } | undefined) => string",
  'Refusal.nextStep?: "link_account" | "reauthenticate" | "use_provider" | undefined':
    'Refusal.nextStep?: "claim_account" | "link_account" | "reauthenticate" | "use_provider" | undefined',
  "RookeryOptions.token?: string | undefined": "RookeryOptions.token?: string | TokenSource | undefined",
  "new Encryption(Rookery, () => _, (report: (error: unknown) => void) => void) => Encryption":
    "new Encryption(_, () => _, (report: (error: unknown) => void) => void) => Encryption",
  "Backend.answer: (BackendEvent, Answer, ?_) => Promise<number>": "Backend.answer: (BackendEvent, Answer, ?_ | undefined) => Promise<number>",
  "Backend.send: (ExternalId, string, ?SendOptions & _) => Promise<number>":
    "Backend.send: (ExternalId, string, ?(SendOptions & _) | undefined) => Promise<number>",
  "Backend.entries: (ExternalId, ?{ after?: number; limit?: number; }) => Promise<Array<BackendEvent>>":
    "Backend.entries: (ExternalId, ?{ after?: number; limit?: number; }, ?_) => Promise<Array<BackendEvent>>",
  'Backend.putMember: (ExternalId, ExternalId, ?{ role?: "admin" | "member"; }) => Promise<void>':
    "Backend.putMember: (ExternalId, ExternalId, ?MemberChange) => Promise<void>",
  "Backend.putSettings: ({ unread_after_s: number; }) => Promise<void>": "Backend.putSettings: (Partial<BackendSettings>) => Promise<void>",
  'BackendEvent.type: Kind | "unread"': 'BackendEvent.type: Kind | "block" | "erasure" | "report" | "unattended" | "unblock" | "unread"',
  "Backend.listen: (EventHandler, ?ListenOptions) => Promise<void>":
    "Backend.listen: (StreamingEventHandler, ?ListenOptions) => Promise<void>",
  "answerMessages: (Rookery, string, BotHandler, ?BotOptions) => Promise<void>":
    "answerMessages: (Rookery, string, StreamingBotHandler, ?BotOptions) => Promise<void>",
  "Batch.from_json returns 'Batch'": "Batch.from_json returns Batch",
  "MessagePage.from_json returns 'MessagePage'": "MessagePage.from_json returns MessagePage",
  "Answer.text: str": "Answer.text: str | TextStream",
  "Backend.answer(answer): str | Answer": "Backend.answer(answer): str | TextStream | Answer",
  "Backend.listen(handler): Callable[[Event], str | Answer | None]":
    "Backend.listen(handler): Callable[[Event], str | TextStream | Answer | None | Awaitable[str | TextStream | Answer | None]]" +
    " | Callable[[Event, Flag], str | TextStream | Answer | None | Awaitable[str | TextStream | Answer | None]]",
  "Backend.put_settings requires (unread_after_s)": "Backend.put_settings requires ()",
  "Backend.put_settings(unread_after_s): int": "Backend.put_settings(unread_after_s): int | None",
  "Backend.send(text): str": "Backend.send(text): str | TextStream",
  "Bot.listen(handler): Callable[[Message], str | dict[str, Any] | None]":
    "Bot.listen(handler): Callable[[Message], str | TextStream | dict[str, Any] | None | Awaitable[str | TextStream | dict[str, Any] | None]]" +
    " | Callable[[Message, Flag], str | TextStream | dict[str, Any] | None | Awaitable[str | TextStream | dict[str, Any] | None]]",
  "Bot.send(content): str | dict[str, Any]": "Bot.send(content): str | TextStream | dict[str, Any]",
  'Rest.searchMessages: (string, ?{ sort?: "best" | "newest"; cursor?: string | null; limit?: number; }) => Promise<FoundMessages>':
    'Rest.searchMessages: (string, ?{ sort?: "best" | "newest"; cursor?: string | null; limit?: number; public?: true; }) => Promise<FoundMessages>',
  'Rest.scheduled: { list: () => Promise<List<ScheduledItem>>; create: (id: string, item: NewScheduledItem) => Promise<ScheduledItem>; change: (id: string, change: Partial<Pick<NewScheduledItem, "at" | "body" | "note">>) => Promise<ScheduledItem>; delete: (id: string) => Promise<void>; }':
    'Rest.scheduled: { list: () => Promise<List<ScheduledItem>>; create: (id: string, item: NewScheduledItem) => Promise<ScheduledItem>; change: (id: string, change: ScheduledChange) => Promise<ScheduledItem>; delete: (id: string) => Promise<void>; }',
  "type ScheduledChange can be { body?: Body; at?: number; note?: string; }":
    "type ScheduledChange can be { at?: number; body?: Body; note?: string; repeat?: Repeat; stop_repeating?: true; }",
  'type ScheduledNotice can be { type: "reminder"; room: string; seq?: number; note?: string; }':
    'type ScheduledNotice can be { type: "reminder"; room: string; seq?: number; note?: string; repeats?: true; }',
  "Rest.changeMe: ({ display_name?: string; full_name?: string; colour?: string; }) => Promise<OwnProfile>":
    "Rest.changeMe: ({ display_name?: string; full_name?: string; colour?: string; title?: string; time_zone?: string; }) => Promise<OwnProfile>",
};

/** Lists the SDK's exports with their members and types, one per line. */
function sdkSurface(): Set<string> {
  const config = ts.readConfigFile(here("../tsconfig.build.json"), ts.sys.readFile);
  const { fileNames, options } = ts.parseJsonConfigFileContent(config.config, ts.sys, here(".."));
  const program = ts.createProgram(fileNames, options);
  const checker = program.getTypeChecker();
  const files = ["index", "bot", "encryption/index", "backend/index", "blocks/index", "native/index", "push/index",
    "react/index", "receipts/index", "signin/index", "streamed/index"];
  const entries = files.map((name) => checker.getSymbolAtLocation(program.getSourceFile(here(`../src/${name}.ts`))!)!);
  const lines = new Set(entries.flatMap((entry, at) =>
    checker.getExportsOfModule(entry).map(({ name }) => `${`@rookery/sdk/${files[at]}`.replace("/index", "")} exports ${name}`)));

  const exports = entries.flatMap((entry) => checker.getExportsOfModule(entry));
  const aimed = (exported: ts.Symbol) =>
    exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  /** Exported names by the names in the sources. */
  const names = new Map(exports.map((exported) => [aimed(exported).name, exported.name]));
  const isForeign = (symbol?: ts.Symbol) =>
    !!symbol?.declarations?.some((declaration) => program.isSourceFileDefaultLibrary(declaration.getSourceFile()));
  const known = (name: string) =>
    names.get(name) ?? (isForeign(checker.resolveName(name, undefined, ts.SymbolFlags.Type, false)) ? name : "_");

  const text = (type: ts.Type, flags = ts.TypeFormatFlags.None) => {
    const flagged = ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.WriteArrayAsGenericType | flags;
    return checker
      .typeToString(type, undefined, flagged)
      // The compiler orders unions by when it first met each literal.
      .replace(/"[^"]*"(?: \| "[^"]*")+/g, (words) => words.split(" | ").sort().join(" | "))
      // Names of types that are not exported may change.
      .replace(/\b[A-Z]\w*\b(?!")/g, known);
  };

  const signature = (one: ts.Signature) => {
    const parameters = one.getParameters().map((parameter) => {
      const declaration = parameter.valueDeclaration as ts.ParameterDeclaration;
      const optional = checker.isOptionalParameter(declaration) ? "?" : declaration.dotDotDotToken ? "..." : "";
      return optional + text(checker.getTypeOfSymbol(parameter));
    });
    return `(${parameters.join(", ")}) => ${text(one.getReturnType())}`;
  };

  const value = (path: string, type: ts.Type) => {
    const calls = type.getCallSignatures();
    if (calls.length === 0) lines.add(`${path}: ${text(type)}`);
    for (const call of calls) lines.add(`${path}: ${signature(call)}`);
  };

  const members = (path: string, type: ts.Type) => {
    for (const member of checker.getPropertiesOfType(type)) {
      const declaration = member.declarations?.[0];
      if (!declaration || isForeign(member)) continue;
      const name = ts.getNameOfDeclaration(declaration);
      const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;
      if ((name && ts.isPrivateIdentifier(name)) || ts.getCombinedModifierFlags(declaration) & hidden) continue;
      const optional = member.flags & ts.SymbolFlags.Optional ? "?" : "";
      value(`${path}.${member.name}${optional}`, checker.getTypeOfSymbol(member));
    }
  };

  for (const exported of exports) {
    const symbol = aimed(exported);
    const name = exported.name;
    if (symbol.flags & ts.SymbolFlags.Class) {
      const made = checker.getTypeOfSymbol(symbol);
      for (const one of made.getConstructSignatures()) lines.add(`new ${name}${signature(one)}`);
      members(`class ${name}`, made);
      members(name, checker.getDeclaredTypeOfSymbol(symbol));
    } else if (symbol.flags & ts.SymbolFlags.Interface) {
      lines.add(`interface ${name}`);
      members(name, checker.getDeclaredTypeOfSymbol(symbol));
    } else if (symbol.flags & ts.SymbolFlags.TypeAlias) {
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      // One line per member, so that a new member is an addition.
      const choices = type.isUnion() ? type.types.map((one) => text(one)) : [text(type, ts.TypeFormatFlags.InTypeAlias)];
      for (const choice of choices) lines.add(`type ${name} can be ${choice}`);
    } else {
      const type = checker.getTypeOfSymbol(symbol);
      if (checker.isTupleType(type)) {
        for (const item of checker.getTypeArguments(type as ts.TypeReference)) lines.add(`${name} has ${text(item)}`);
      } else {
        value(name, type);
      }
    }
  }
  return lines;
}

/** Lists the element's tag, attributes, properties, methods, events, error codes, CSS parts and CSS variables. */
function elementSurface(): Set<string> {
  const folder = here("../../app/src/embed");
  const read = (name: string) => readFileSync(`${folder}/${name}`, "utf8");
  const statements = ["element.ts", "contract.ts"].flatMap((name) => ts.createSourceFile(name, read(name), ts.ScriptTarget.Latest, true).statements);
  const matches = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1]!);

  const member = (node: ts.ClassElement): string[] => {
    const name = node.name?.getText();
    // Only the browser calls the life cycle callbacks.
    if (!name || name.startsWith("#") || name.endsWith("Callback")) return [];
    if (name === "observedAttributes") return matches(node.getText(), /"(.+?)"/g).map((attribute) => `attribute ${attribute}`);
    if (ts.isSetAccessor(node)) return [`set ${name}: ${node.parameters[0]!.type!.getText()}`];
    if (!ts.isMethodDeclaration(node)) return [`get ${name}: ${(node as ts.GetAccessorDeclaration).type!.getText()}`];
    const parameters = node.parameters.map(({ questionToken, type }) => (questionToken ? "?" : "") + type!.getText());
    return [`method ${name}(${parameters.join(", ")}): ${node.type!.getText()}`];
  };

  const declared = (name: string) => statements.filter(ts.isInterfaceDeclaration).find((one) => one.name.text === name);
  const membersOf = (node: ts.InterfaceDeclaration | ts.TypeLiteralNode): ts.TypeElement[] => {
    const bases = (ts.isInterfaceDeclaration(node) && node.heritageClauses?.[0]?.types) || [];
    return [...bases.flatMap((base) => membersOf(declared(base.getText())!)), ...node.members];
  };
  /** One line per field, and per member of a union. */
  const fields = (path: string, node: ts.InterfaceDeclaration | ts.TypeLiteralNode): string[] =>
    membersOf(node).filter(ts.isPropertySignature).flatMap((field) => {
      const [name, type] = [`${path} ${field.name.getText()}${field.questionToken ? "?" : ""}`, field.type!];
      const object = ts.isTypeLiteralNode(type) ? type : declared(type.getText());
      if (object) return fields(name, object);
      return ts.isUnionTypeNode(type) ? type.types.map((one) => `${name} can be ${one.getText()}`) : [`${name}: ${type.getText()}`];
    });

  const sources = readdirSync(folder).map(read).join("\n");
  const patterns = { tag: /customElements\.define\("(.+?)"/g, part: /\bpart="(.+?)"/g, variable: /var\((--rookery-[\w-]+)/g };
  return new Set([
    ...statements.find(ts.isClassDeclaration)!.members.flatMap(member),
    ...fields("event", declared("ChatEvents")!),
    ...Object.entries(patterns).flatMap(([kind, pattern]) => matches(sources, pattern).map((name) => `${kind} ${name}`)),
  ]);
}

function pythonSurface(): Set<string> {
  const env = { ...process.env, PYTHONPATH: "src" };
  return new Set(execFileSync("python3", ["tests/surface.py"], { cwd: here("../../../client-python"), env, encoding: "utf8" }).trim().split("\n"));
}

function expectReleased(name: string, present: Set<string>): void {
  const file = `${RELEASED}/${name}.txt`;
  const released = readFileSync(file, "utf8").split("\n").filter(Boolean);
  expect(released.filter((line) => !present.has(WIDENED[line] ?? line))).toEqual([]);
  if (process.env.ROOKERY_SURFACE === "add") {
    writeFileSync(file, [...new Set([...released, ...present])].sort().join("\n") + "\n");
  }
}

let present: Set<string>;
beforeAll(() => void (present = sdkSurface()), 60_000);

it("exports what applications need to send and show files", () => {
  const needed = [
    "Rookery.files: Files", "Files.link: (FilePlace) => Promise<FileLink | null>", "Files.remove: (string, string) => void", "Files.unsent: (string) => Promise<Blob | null>",
    "filesOf: ({ body?: Body; }) => Array<FileInfo>", "Message.files: Array<FileInfo>", "Rookery.setAvatar: (Blob | null) => Promise<void>", "Rest.uploadLimits: (string) => Promise<UploadLimits>",
    "interface FileInfo", "interface FileLink", "interface FilePlace", "interface UploadLimits", "interface Upload", "interface FileStore",
  ];
  expect(needed.filter((line) => !present.has(line))).toEqual([]);
});

it("exports everything that a release did", () => {
  expectReleased("sdk", present);
  expect(present.size).toBeGreaterThan(100);
});

it("keeps everything that a release of the element had", () => expectReleased("element", elementSurface()));

it("keeps everything that a release of the Python package had", () => expectReleased("python", pythonSurface()));
