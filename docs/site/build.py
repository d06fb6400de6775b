"""Builds the manual's site with Zensical. Run it through `scripts/docs`, which installs the tools.

1. `references` and `rest` write the reference pages from what the program prints and serves.
2. `pages` collects the files and the navigation.
3. Zensical renders them, with the extension `github_markdown`.
4. `check` verifies the result. With `--check`, `rest_examples` also runs the REST reference's example requests.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import check
import references
import rest
import rest_examples
from pages import Manual, relative

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
SITE = ROOT / "target/site"
MERMAID = Path(sys.prefix) / "node_modules/@mermaid-js/tiny"
ASSETS = {
    "rook.svg": ROOT / "client-web/app/public/rook.svg",
    "mermaid.js": MERMAID / "dist/mermaid.tiny.js",
    "mermaid.LICENSE.txt": MERMAID / "LICENSE",
}
POLICY = f'<meta http-equiv="Content-Security-Policy" content="{check.POLICY}">'


def write(file: Path, content: bytes) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)


def sources() -> set[str]:
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
    return {name for name in names.split("\0") if (ROOT / name).is_file()}


def render(manual: Manual, folder: Path) -> None:
    for place, content in manual.files().items():
        # Reports are complete HTML pages, which don't pass through the theme.
        is_report = place.endswith(".html")
        write(folder / "docs" / place, content.replace(b"<title>", f"{POLICY}<title>".encode(), 1) if is_report else content)
    for name, file in ASSETS.items():
        write(folder / "docs/assets" / name, file.read_bytes())
    shutil.copytree(HERE / "theme", folder / "theme")
    (folder / "mkdocs.yml").write_text(f"{(HERE / 'zensical.yml').read_text()}\nnav: {json.dumps(manual.navigation())}\n")
    command = [sys.executable, "-m", "zensical", "build", "--strict"]
    subprocess.run(command, cwd=folder, env={**os.environ, "PYTHONPATH": str(HERE)}, check=True)
    shutil.rmtree(SITE, ignore_errors=True)
    shutil.copytree(folder / "site", SITE)


def add_redirects(manual: Manual) -> None:
    """Programs name a page by its path in the repository. That path also works on the site."""
    for page in manual.pages():
        place = f"{page}/index.html"
        url = relative(place, manual.place(page).removesuffix(".md") + ".html")
        script = f"<script>location.replace({json.dumps(url)} + location.hash)</script>"
        write(SITE / place, f'<!doctype html>{POLICY}<title>Rookery</title>{script}<a href="{url}">Open the page</a>\n'.encode())


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/docs")
    parser.add_argument("program", type=Path, help="the rookery program")
    parser.add_argument(
        "--check", action="store_true", help="run the REST examples, and fail on an outdated reference instead of updating it"
    )
    options = parser.parse_args()
    program = options.program.resolve()
    if not program.is_file():
        parser.error(f"{program} is no file")

    api = rest.Api(references.openapi(program))
    committed = {
        "docs/reference/configuration.md": references.configuration(references.output(program, "config")),
        "docs/reference/commands.md": references.commands(program),
        rest.OVERVIEW: api.summary(),
    }
    problems = []
    for source, text in committed.items():
        if not options.check:
            (ROOT / source).write_text(text)
        elif (ROOT / source).read_text() != text:
            problems.append(f"{source} does not match the program: run `make docs` and commit the result")
    if options.check:
        problems += rest_examples.problems(program, api)

    manual = Manual(ROOT, sources(), api.pages())
    with tempfile.TemporaryDirectory() as folder:
        render(manual, Path(folder))
    write(SITE / "reference/openapi.json", json.dumps(api.document).encode())
    add_redirects(manual)
    problems += [*manual.problems, *check.problems(SITE)]
    if problems:
        sys.exit("\n".join(problems))
    print(f"To read the site: python3 -m http.server 8000 --bind 127.0.0.1 --directory {os.path.relpath(SITE)}")


if __name__ == "__main__":
    main()
