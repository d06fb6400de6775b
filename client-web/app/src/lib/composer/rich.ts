/** Turns formatted text from the clipboard into Markdown that shows the same characters. */
import { flat, inline } from "../markup/inline.js";
import { isMisleading } from "../markup/links.js";

interface Style {
  href?: string | undefined;
  bold?: boolean;
  struck?: boolean;
  italic?: boolean;
  code?: boolean;
}
/** Text of one style within a line. */
interface Run extends Style {
  text: string;
}

/** From the outside to the inside. */
const STYLES = ["href", "bold", "struck", "italic", "code"] as const;
const SIGNS = { bold: "**", struck: "~~", italic: "*" };
const BLOCKS = /^(?:P|DIV|SECTION|ARTICLE|HEADER|FOOTER|MAIN|FIGURE|FIGCAPTION|DL|DT|DD|LI|TR)$/;
/** What is worth more than the plain text beside it. */
const STRUCTURE = "pre, ul, ol, blockquote, table, h1, h2, h3, h4, h5, h6, [style*='mso-list']";

/** Null if the plain text says the same. */
export function richToMarkdown(body: HTMLElement): string | null {
  const cells = body.querySelectorAll("td, th");
  // One cell of a spreadsheet is its text, however the sheet shows it.
  const isCell = cells.length === 1 && cells[0]!.textContent!.trim() === body.textContent!.trim();
  const writer = new Writer(isCell ? ["href"] : STYLES);
  const markdown = writer.of(isCell ? cells[0]! : body, {});
  return writer.isFormatted || body.querySelector(STRUCTURE) ? markdown : null;
}

export function codeSpan(code: string): string {
  return code.includes("`") ? `\`\` ${code} \`\`` : `\`${code}\``;
}

/** The fence is longer than any row of backticks in the code. */
export function codeBlock(code: string, language = ""): string {
  const fence = "`".repeat((code.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), 3));
  return `${fence}${language}\n${code.replace(/^\n+/, "").trimEnd()}\n${fence}`;
}

/** The page's policy leaves `style` properties empty, so the attribute is read. */
const css = (element: Element, name: string): string | undefined =>
  new RegExp(`(?:^|;)\\s*${name}\\s*:\\s*([^;]*)`, "i").exec(element.getAttribute("style") ?? "")?.[1];

/** Google Docs marks formatting with styles alone, and wraps everything in a `b` that is not bold. */
function styleOf(element: Element, outer: Style): Style {
  const { tagName: tag } = element;
  const [weight, slant, href] = [
    css(element, "font-weight"),
    css(element, "font-style"),
    tag === "A" ? element.getAttribute("href") : null,
  ];
  return {
    href:
      href && /^(?:https?:\/\/|mailto:)/i.test(href)
        ? href.replace(/[()\s]/g, (char) => ({ "(": "%28", ")": "%29" })[char] ?? encodeURIComponent(char))
        : outer.href,
    bold: weight ? /bold|[6-9]00/.test(weight) : !!outer.bold || tag === "B" || tag === "STRONG",
    italic: slant ? /italic|oblique/.test(slant) : !!outer.italic || tag === "I" || tag === "EM",
    struck: !!outer.struck || /^(?:S|DEL|STRIKE)$/.test(tag) || /line-through/.test(css(element, "text-decoration(?:-line)?") ?? ""),
    code: !!outer.code || /^(?:CODE|KBD|SAMP|TT)$/.test(tag),
  };
}

/** The text of a `pre`, whose lines may be elements. */
function preformatted(node: Node): string {
  if (!(node instanceof Element)) return node.nodeType === Node.TEXT_NODE ? node.textContent!.replaceAll("\u00a0", " ") : "";
  const text = node.tagName === "BR" ? "\n" : [...node.childNodes].map(preformatted).join("");
  return node.tagName === "DIV" && !text.endsWith("\n") ? `${text}\n` : text;
}

/** Collects the lines of an element. */
class Writer {
  isFormatted = false;
  #lines: string[] = [];
  #runs: Run[] = [];

  /** `styles`: those that are kept. */
  constructor(private readonly styles: readonly (keyof Style)[]) {}

  of(element: Element, style: Style): string {
    for (const child of element.childNodes) this.#read(child, style);
    this.#end();
    return this.#lines.join("\n").replace(/^\n+/, "").trimEnd();
  }

  #inner(element: Element, style: Style, styles = this.styles): string {
    return new Writer(styles).of(element, style);
  }

  #read(node: Node, outer: Style): void {
    if (node.nodeType === Node.TEXT_NODE) return this.#write(node, outer);
    if (!(node instanceof Element) || css(node, "display") === "none") return;
    const { tagName: tag } = node;
    const style = styleOf(node, outer);
    // Word writes lists as paragraphs that begin with their marker.
    if (/ignore/i.test(css(node, "mso-list") ?? ""))
      return void this.#runs.push({ text: `${/\w+[.)]/.exec(node.textContent!)?.[0] ?? "-"} ` });
    if (tag === "IMG")
      return void this.#runs.push({ ...style, text: /^\p{Extended_Pictographic}\S*$/u.exec(node.getAttribute("alt") ?? "")?.[0] ?? "" });
    if (tag === "BR") return this.#runs.some(({ text }) => text.trim()) ? this.#end() : this.#gap();
    const block = this.#block(node, style);
    const isApart = block !== null || (tag === "P" && !css(node, "mso-list") && !/^0/.test(css(node, "margin(?:-bottom)?") ?? ""));
    const separate = () => (isApart ? this.#gap() : BLOCKS.test(tag) && this.#end());
    separate();
    if (block !== null) this.#lines.push(block);
    else for (const child of node.childNodes) this.#read(child, style);
    separate();
  }

  #write(node: Node, style: Style): void {
    const keepsLines = /^pre/.test((node.parentElement && css(node.parentElement, "white-space")) ?? "");
    (keepsLines ? node.textContent!.split("\n") : [node.textContent!]).forEach((line, at) => {
      if (at > 0) this.#runs.length ? this.#end() : this.#gap();
      const isSpaced = !this.#runs.length || this.#runs.at(-1)!.text.endsWith(" ");
      const text = line.replace(/\s+/g, " ").replace(isSpaced ? /^ / : /^$/, "");
      if (text) this.#runs.push({ ...style, text });
    });
  }

  #block(element: Element, style: Style): string | null {
    const { tagName: tag } = element;
    if (tag === "PRE") return codeBlock(preformatted(element));
    if (tag === "HR") return "---";
    if (/^H[1-6]$/.test(tag))
      return `${"#".repeat(Number(tag[1]))} ${this.#inner(element, style, ["href", "italic", "code"]).replace(/\n+/g, " ")}`.replace(
        /^#+ $/,
        "",
      );
    if (tag === "BLOCKQUOTE") return this.#inner(element, style).replace(/^/gm, "> ");
    if (tag === "UL" || tag === "OL") return this.#list(element, style);
    // A table of one column, or around another table, only arranges text.
    const isTable =
      element instanceof HTMLTableElement && !element.querySelector("table") && [...element.rows].some((row) => row.cells.length > 1);
    return isTable ? this.#table(element, style) : null;
  }

  #list(list: Element, style: Style): string {
    let number = Number(list.getAttribute("start") ?? 1);
    return [...list.children]
      .map((item) => {
        const text = item.matches("ul, ol") ? `  ${this.#list(item, style)}` : this.#inner(item, styleOf(item, style));
        // Items of messages have their marker in their text.
        const marker =
          item.tagName !== "LI" || item.querySelector(":scope > p > .marker") ? "" : list.tagName === "OL" ? `${number++}. ` : "- ";
        return marker + (text.includes("```") ? text : text.replace(/\n+/g, "\n")).replaceAll("\n", "\n  ");
      })
      .join("\n");
  }

  #table({ rows }: HTMLTableElement, style: Style): string {
    const cells = [...rows].map((row) =>
      [...row.cells].flatMap((cell) => [
        this.#inner(cell, styleOf(cell, style)).replace(/\n+/g, " ").replaceAll("|", "\\|"),
        ...Array<string>(Math.min(cell.colSpan, 20) - 1).fill(""),
      ]),
    );
    const columns = Array.from({ length: cells.reduce((most, row) => Math.max(most, row.length), 0) }, (_, at) => at);
    const lines = cells.map((row) => `| ${columns.map((at) => row[at] ?? "").join(" | ")} |`);
    return [lines[0], `|${" --- |".repeat(columns.length)}`, ...lines.slice(1)].join("\n");
  }

  #end(): void {
    const runs = this.#runs.splice(0);
    if (!runs.some(({ text }) => text.trim())) return;
    this.isFormatted ||= runs.some((run) => run.text.trim() && this.styles.some((style) => run[style]));
    this.#lines.push(lineOf(runs, this.styles));
  }

  /** Ends the line, and leaves one empty. */
  #gap(): void {
    this.#end();
    if (this.#lines.at(-1)) this.#lines.push("");
  }
}

/** Signs can't stand everywhere, as in the middle of a number. The line gets as much formatting as reads back as its text. */
function lineOf(written: Run[], styles: readonly (keyof Style)[]): string {
  const runs = groups(written, "href").flatMap((group): Run[] => {
    const [{ href }, text] = [group[0]!, textOf(group).trim()];
    if (!href || (text !== href && !isMisleading(text, href))) return group;
    return [...group.map((run) => ({ ...run, href: undefined })), { text: text === href ? "" : ` (${href})` }];
  });
  const text = textOf(runs).trim();
  const escaped = runs.map((run) =>
    run.code ? run : { ...run, text: run.text.replace(/(?<=^|[\s(["'])(?:([*_~`])\1*(?!\1)(?=\S.*\1)|\[(?=[^\]]*\]\())/g, "\\$&") },
  );
  const choices = [[], ["italic"], ["italic", "bold", "struck"], STYLES].map((dropped: readonly string[]) =>
    styles.filter((style) => !dropped.includes(style)),
  );
  const lines = choices.flatMap((kept) => [marked(runs, kept).trim(), marked(escaped, kept).trim()]);
  return (lines.find((line) => flat(inline([line])) === text) ?? text).replace(/^(?=#{1,6} |> )/, "\\");
}

const textOf = (runs: Run[]): string => runs.map(({ text }) => text).join("");

/** Neighbours that agree in one style. */
function groups(runs: Run[], style: keyof Style): Run[][] {
  const all: Run[][] = [];
  for (const run of runs) {
    const last = all.at(-1);
    if (last && (last[0]![style] || false) === (run[style] || false)) last.push(run);
    else all.push([run]);
  }
  return all;
}

function marked(runs: Run[], [style, ...inner]: readonly (keyof Style)[]): string {
  if (!style) return textOf(runs);
  return groups(runs, style)
    .map((group) => {
      const text = marked(group, inner);
      const core = text.trim();
      if (!core || !group[0]![style]) return text;
      // Signs stand beside the first and the last letter: a space between them would end their meaning.
      return text.replace(core, () =>
        style === "href" ? `[${core}](${group[0]!.href})` : style === "code" ? codeSpan(core) : SIGNS[style] + core + SIGNS[style],
      );
    })
    .join("");
}
