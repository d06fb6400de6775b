/** The HTML element keeps what the latest release has, unless the changelog names the removal. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript";
import { expect, test } from "vitest";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
/** Describes the latest release. `ROOKERY_SURFACE=write` replaces it with today's lines. */
const RELEASED = here("../../../tests/surface/released/element.txt");

/** Lists the element's tag, attributes, properties, methods, events, error codes, CSS parts and CSS variables. */
function elementSurface(): Set<string> {
  const folder = here("../src/embed");
  const read = (name: string) => readFileSync(`${folder}/${name}`, "utf8");
  const statements = ["element.ts", "contract.ts"].flatMap(
    (name) => ts.createSourceFile(name, read(name), ts.ScriptTarget.Latest, true).statements,
  );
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
    membersOf(node)
      .filter(ts.isPropertySignature)
      .flatMap((field) => {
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

/** The released lines that are missing, and that the changelog's first section does not have in backticks. */
function unannounced(released: string[], present: Set<string>, changelog: string): string[] {
  const section = changelog.split(/^## /m)[1] ?? "";
  return released.filter((line) => !present.has(line) && !section.includes(`\`${line}\``));
}

test("the element has everything that the latest release has, or the changelog names the removal", () => {
  const present = elementSurface();
  if (process.env["ROOKERY_SURFACE"] === "write") writeFileSync(RELEASED, [...present].sort().join("\n") + "\n");
  const released = readFileSync(RELEASED, "utf8").split("\n").filter(Boolean);
  expect(unannounced(released, present, readFileSync(here("../../../CHANGELOG.md"), "utf8"))).toEqual([]);
});

test("only a whole line in backticks in the changelog's first section announces a removal", () => {
  const changelog = "# Changelog\n`part a`\n## Next\n`part b`, part c, `part d2`\n### Steps\n`part e`\n## Previous\n`part f`\n";
  const released = [..."abcdefg"].map((name) => `part ${name}`);
  expect(unannounced(released, new Set(["part g"]), changelog)).toEqual(["part a", "part c", "part d", "part f"]);
});
