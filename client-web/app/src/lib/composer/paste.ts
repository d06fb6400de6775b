/** Decides what a paste means: files, Markdown, or the plain text. */
import { isInOpenCode, plain } from "../markup/markup.js";
import { codeBlock, codeSpan, richToMarkdown } from "./rich.js";

/** `before`: the text before the cursor. Null leaves the paste to the browser, which inserts the plain text. */
export function pasted(data: DataTransfer, before: string): { files: File[] } | { text: string } | null {
  const files = [...data.files];
  const text = data.getData("text/plain").replace(/\r\n?/g, "\n");
  // The HTML is only read: nothing in it is rendered or loaded.
  const { body } = new DOMParser().parseFromString(data.getData("text/html"), "text/html");
  for (const silent of body.querySelectorAll("script, style, template, title, noscript")) silent.remove();
  if (files.length && meansFiles(files, text, body)) return { files };
  const line = before.slice(before.lastIndexOf("\n") + 1);
  if (isInOpenCode(before) || /(?:^|\s)`[^`]*$/.test(line)) return null;
  const markdown = isCode(data, body) ? fromEditor(data, text || body.textContent!, body) : richToMarkdown(body);
  if (!markdown || markdown === text) return null;
  // A block begins in a line of its own.
  return { text: line.trim() && /^(?:```|#+ |> |- |\d+\. |\| )/.test(markdown) ? `\n${markdown}` : markdown };
}

/** File managers add the names of files as text, and browsers the address of a picture. Office programs add a picture of a text. */
function meansFiles(files: File[], text: string, body: HTMLElement): boolean {
  const lines = text
    .split("\n")
    .map((line) => line.trim().normalize())
    .filter(Boolean);
  // The Finder may hide the extension.
  const names = files.flatMap(({ name }) => [name, name.replace(/\.[^.]+$/, "")]).map((name) => name.normalize());
  if (!lines.length) return true;
  if (body.textContent!.trim()) return lines.every((line) => files.some(({ name }) => name.normalize() === line));
  const isName = (line: string) => line.startsWith("file://") || names.includes(line.split(/[/\\]/).at(-1)!);
  return lines.some(isName) || !!body.querySelector("img") || files.some(({ type }) => !type.startsWith("image/"));
}

/** Whether all of it is from a code editor, a terminal or a block of code. */
function isCode(data: DataTransfer, body: HTMLElement): boolean {
  const all = body.textContent!.trim();
  const isFixed = (element: Element) =>
    element.tagName === "PRE" || /^(?=.*white-space:\s*pre\s*(?:;|$))(?=.*monospace)/s.test(element.getAttribute("style") ?? "");
  return (
    data.types.includes("vscode-editor-data") ||
    (!!all && [...body.querySelectorAll("pre, div")].some((element) => isFixed(element) && element.textContent!.trim() === all))
  );
}

/** Lines of a `pre` are a block. Anything else is marked as code only if its signs would be read as formatting. */
function fromEditor(data: DataTransfer, text: string, body: HTMLElement): string | null {
  const language = /"mode":\s*"([\w+#.-]{1,20})"/.exec(data.getData("vscode-editor-data"))?.[1] ?? "";
  if (language === "markdown" || language === "plaintext") return null;
  const code = text.trim();
  const isSafe = plain(code) === code.split(/\s+/).join(" ");
  if (!code.includes("\n")) return isSafe ? null : codeSpan(code);
  return isSafe && !body.querySelector("pre") ? null : codeBlock(text, language);
}
