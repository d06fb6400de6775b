"""The site's checks can fail, and its pages keep their meaning. `make docs-check` runs these tests."""

import tempfile
import unittest
from pathlib import Path

import check
import references
import rest_examples
from build import POLICY, write
from markdown import markdown
from pages import Manual
from rest import Api


class SiteTest(unittest.TestCase):
    def folder(self, files: dict[str, str]) -> Path:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in files.items():
            write(folder / name, text.encode())
        return folder

    def test_broken_links_and_other_hosts_are_found(self) -> None:
        site = {
            "index.html": f'{POLICY}<a href="a/b.html#here"></a><a href="a/b.html#gone"></a><a href="https://example.org/"></a>',
            "a/b.html": '<p id="here"><a href=".."></a><img src="gone.png"><script src="//cdn.example/a.js"></script>',
            "a.css": "@import 'https://fonts.example/a';",
        }
        expected = [
            "a.css: loads https://fonts.example/a from another host",
            "a/b.html: lacks the Content Security Policy",
            "a/b.html: loads //cdn.example/a.js from another host",
            "a/b.html: gone.png leads to no file",
            "index.html: a/b.html#gone leads to no anchor",
        ]
        self.assertEqual(list(check.problems(self.folder(site))), expected)

    def test_a_page_outside_the_navigation_is_found(self) -> None:
        files = {"docs/README.md": "## Tab\n* [A](a.md): see [B](b.md)", "docs/a.md": "", "docs/b.md": ""}
        manual = Manual(self.folder(files), set(files))
        self.assertEqual(manual.navigation()[1:], [{"Tab": [{"A": "a.md"}]}])
        self.assertEqual(manual.problems, ["docs/b.md is not in the navigation: list it in docs/README.md"])

    def test_linked_files_are_published_unless_git_ignores_them(self) -> None:
        files = {"docs/README.md": "[a](../deploy/) `[b](code)` [c](../deploy/secret)", "deploy/a.yml": "a: 1"}
        manual = Manual(self.folder(files | {"deploy/secret": ""}), set(files))
        published = manual.files()
        self.assertEqual(list(published), ["index.md", "repository/deploy.md", "repository/deploy/a.yml.md"])
        self.assertEqual(published["index.md"], b"[a](repository/deploy.md) `[b](code)` [c](#)")
        self.assertEqual(manual.problems, ["docs/README.md: ../deploy/secret is not in the repository"])

    def test_lists_nest_as_on_github(self) -> None:
        text = "Steps:\n1. one\n   * inner\n\n   ```\n   # code\n   ```\n2. two"
        html = markdown(text, extensions=["github_markdown", "pymdownx.superfences"])
        self.assertRegex(html, r"(?s)<ol>.*<ul>.*</ul>.*<pre.*# code.*</li>.*two.*</ol>")

    def test_no_configuration_key_is_left_out(self) -> None:
        self.assertIn("### a.b, a.c\n\nNeeds `a.d_s`.", references.configuration("[a]\n# Needs a.d_s.\nb = 1\nc = 2\n"))
        self.assertRaises(ValueError, references.configuration, "[a]\nb=1\n")

    def test_an_example_needs_its_variables_and_its_documented_status(self) -> None:
        statuses = {"/works": "200", "/other-status": "201", "/{unset}": "200"}
        paths = {path: {"post": {"operationId": path, "tags": ["a"], "responses": {status: {}}}} for path, status in statuses.items()}
        paths["/{unset}"]["post"]["parameters"] = [{"name": "unset", "in": "path", "schema": {}}]
        api = Api({"components": {"schemas": {}}, "tags": [{"name": "a", "description": ""}], "security": [], "paths": paths})
        shell = rest_examples.Shell(Path(), api, self.folder({}))
        shell.set(SERVER=f"http://127.0.0.1:{self.enterContext(rest_examples.receiver())}")
        shell.run("/works")
        self.assertRaisesRegex(rest_examples.ExampleError, "got 200", shell.run, "/other-status")
        self.assertRaisesRegex(rest_examples.ExampleError, "got .*UNSET", shell.run, "/{unset}")
