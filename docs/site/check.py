"""Checks the finished site: every link and anchor exists, and nothing is loaded from another host."""

import re
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from pages import resolve

# Every page needs this Content Security Policy. It covers what scripts load, which no check of the files can see.
POLICY = "default-src 'self' 'unsafe-inline' data:"
FOREIGN_IN_CSS = re.compile(r"""(?:url\(|@import)\s*["']?((?:https?:)?//[^"')]+)""")


class Page(HTMLParser):
    def __init__(self, html: str) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: set[str] = set()
        self.loads: set[str] = set()
        self.policy: str | None = None
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        values = dict(attrs)
        self.anchors.add(values.get("id") or "")
        urls = self.links if tag == "a" or values.get("rel") == "canonical" else self.loads
        urls.update(value for name, value in attrs if value and name in ("href", "src"))
        if values.get("http-equiv") == "Content-Security-Policy":
            self.policy = values["content"]


def problems(site: Path) -> Iterator[str]:
    files = {str(file.relative_to(site)): file for file in sorted(site.rglob("*")) if file.is_file()}
    pages = {name: Page(file.read_text()) for name, file in files.items() if name.endswith(".html")}
    for name, file in files.items():
        if name.endswith(".css"):
            yield from (f"{name}: loads {url} from another host" for url in FOREIGN_IN_CSS.findall(file.read_text()))
    for name, page in pages.items():
        if page.policy != POLICY:
            yield f"{name}: lacks the Content Security Policy"
        yield from (f"{name}: loads {url} from another host" for url in page.loads if urlsplit(url).netloc)
        # The host serves this page under any path, so its links are absolute.
        if name == "404.html":
            continue
        for link in sorted(page.links | page.loads):
            url = urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = resolve(name, unquote(url.path)) if url.path else name
            if target not in files:
                target = resolve(f"{target}/", "index.html")
            if target not in files:
                yield f"{name}: {link} leads to no file"
            elif target in pages and unquote(url.fragment) not in pages[target].anchors:
                yield f"{name}: {link} leads to no anchor"
