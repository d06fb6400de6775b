"""An extension of Python-Markdown that renders the text between headings by GitHub's rules (CommonMark with tables).

Python-Markdown alone would break lists that are indented by fewer than four spaces, or that directly follow a paragraph. Headings and
code blocks are left to it, because the table of contents and the highlighting depend on that.
"""

from itertools import groupby

from markdown import Extension, Markdown
from markdown.preprocessors import Preprocessor
from markdown_it import MarkdownIt

PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
# After fenced code has been replaced by placeholders (25), and before blocks of HTML are (20).
PRIORITY = 22


def is_heading(line: str) -> bool:
    return line.startswith("#") and line.lstrip("#").startswith(" ")


class Sections(Preprocessor):
    def run(self, lines: list[str]) -> list[str]:
        result: list[str] = []
        for are_headings, group in groupby(lines, is_heading):
            if are_headings:
                result += group
            elif html := PARSER.render("\n".join(group)):
                result += ["", self.md.htmlStash.store(html), ""]
        return result


class GitHubMarkdown(Extension):
    def extendMarkdown(self, md: Markdown) -> None:
        md.preprocessors.register(Sections(md), "github_markdown", PRIORITY)


makeExtension = GitHubMarkdown
