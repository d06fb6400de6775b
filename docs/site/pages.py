"""Collects the files of the site and its navigation. Both start from docs/README.md.

A *source* is a path from the root of the repository. Files in docs/ keep their place on the site. Other files appear below
`repository/` if a page links to them: source code as a page with a code block, and a folder as a list of its files.
"""

import posixpath
import re
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

START = "docs/README.md"
NOT_SEARCHED = "---\nsearch:\n  exclude: true\n---\n"
LINK = re.compile(r"\[([^\]]+)\]\(([^)#\s]+)\)")
# Code is matched only to skip it.
CODE_OR_URL = re.compile(r'(?P<ticks>`+).*?(?P=ticks)|(?:(?<=\]\()|(?<=<img src="))(?P<url>[^)"\s]+)', re.DOTALL)

Navigation = list[dict[str, "str | Navigation"]]


def resolve(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def relative(page: str, target: str) -> str:
    return posixpath.relpath(target, posixpath.dirname(page) or ".")


@dataclass
class Manual:
    root: Path
    # The sources that may be published. Files that git ignores may be secrets.
    sources: set[str]
    # Pages that exist only on the site, or that replace the repository's version there.
    generated: dict[str, str] = field(default_factory=dict)
    problems: list[str] = field(default_factory=list)

    def read(self, source: str) -> str:
        return self.generated.get(source) or (self.root / source).read_text()

    def pages(self) -> list[str]:
        return sorted(source for source in {*self.sources, *self.generated} if source.startswith("docs/") and source.endswith(".md"))

    def children(self, folder: str) -> list[str]:
        return sorted(source for source in self.sources if source.startswith(f"{folder}/"))

    def is_download(self, source: str) -> bool:
        if source.endswith(".md") or source not in self.sources:
            return False
        text = (self.root / source).read_text(errors="replace")
        return source.startswith("docs/") or "\0" in text or "\N{REPLACEMENT CHARACTER}" in text

    def place(self, source: str) -> str:
        """The path of a source in the generator's input."""
        path = source.removeprefix("docs/") if source.startswith("docs/") else f"repository/{source}"
        # Web hosts and the generator leave out hidden files.
        path = re.sub(r"README\.md$", "index.md", path.replace("/.", "/dot-"))
        return path if path.endswith(".md") or self.is_download(source) else f"{path}.md"

    def markdown(self, source: str) -> str:
        if source.endswith(".md"):
            return self.read(source)
        if children := self.children(source):
            body = "\n".join(f"* [`{posixpath.relpath(child, source)}`]({relative(source, child)})" for child in children)
        else:
            body = f"``````{Path(source).suffix[1:]}\n{self.read(source).rstrip()}\n``````"
        return f"{NOT_SEARCHED}# `{source}`\n\n{body}\n"

    def with_site_links(self, source: str, targets: list[str]) -> str:
        """The page with its links changed to places on the site. Appends the sources that it links to to `targets`."""

        def replace(match: re.Match[str]) -> str:
            url = urlsplit(match["url"] or "")
            if url.scheme or url.netloc or not url.path:
                return match[0]
            target = resolve(source, url.path)
            if f"{target}/README.md" in self.sources:
                target += "/README.md"
            if target not in self.sources and target not in self.generated and not self.children(target):
                self.problems.append(f"{source}: {match[0]} is not in the repository")
                return "#"
            targets.append(target)
            return url._replace(path=relative(self.place(source), self.place(target))).geturl()

        return CODE_OR_URL.sub(replace, self.markdown(source))

    def files(self) -> dict[str, bytes]:
        """The generator's input, by place."""
        files: dict[str, bytes] = {}
        waiting = self.pages()
        while waiting:
            source = waiting.pop()
            place = self.place(source)
            if place not in files:
                is_download = self.is_download(source)
                files[place] = (self.root / source).read_bytes() if is_download else self.with_site_links(source, waiting).encode()
        return files

    def subpages(self, page: str) -> dict[str, str]:
        """The titles of the pages in `X/` that `X.md` or `X/README.md` links to, by source."""
        folder = page.removesuffix(".md").removesuffix("/README") + "/"
        links = {resolve(page, link): title for title, link in LINK.findall(self.read(page))}
        return {source: title for source, title in links.items() if source.startswith(folder) and source in self.pages()}

    def navigation(self) -> Navigation:
        """On the start page, `##` begins a tab and `###` a group. A list item that begins with a link is an entry."""
        tabs: Navigation = [{"Home": self.place(START)}]
        tab = group = tabs
        listed = {START}
        for line in self.read(START).splitlines():
            mark, _, text = line.partition(" ")
            if mark == "##":
                tab = group = []
                tabs.append({text: tab})
            elif mark == "###":
                group = []
                tab.append({text: group})
            elif mark == "*" and (link := LINK.match(text)) and (page := resolve(START, link[2])) in self.sources:
                entries = {page: "Overview", **self.subpages(page)}
                listed.update(entries)
                nested: Navigation = [{title: self.place(source)} for source, title in entries.items()]
                group.append({link[1]: nested if len(nested) > 1 else self.place(page)})
        self.problems += (f"{page} is not in the navigation: list it in {START}" for page in self.pages() if page not in listed)
        return tabs
