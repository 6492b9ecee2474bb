# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import"
"""MkDocs hooks that make a self-contained site of pages written for GitHub.

* A file outside docs/ that a page links to is published below source/: Markdown as a page, pictures as they are,
  and anything else as plain text. The site therefore needs no repository URL.
* The references of flags and of admin methods are generated, and appended to their pages.
* Headings get GitHub's anchors, and code fences may have several words, as in "sh tutorial".
* Broken links and anchors, pages missing from the navigation, and resources from other hosts are warnings, which fail
  a strict build. MkDocs 1.4 checks only the first of these itself.
"""

import logging
import posixpath
import re
import subprocess
import sys
from collections import Counter
from html.parser import HTMLParser
from pathlib import Path
from typing import Any, Callable
from urllib.parse import unquote, urlsplit

from mkdocs.structure.files import File

TOP = Path(__file__).resolve().parents[1]
SOURCE = "source/"
KEEP_SUFFIX = (".md", ".png", ".svg")
# Code is matched first, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(r"^ *```.*?^ *```|`[^`\n]*`|\]\((?![a-z]+:)(?P<path>[^)#\s]+)(?P<anchor>#[^)\s]*)?\)",
                          re.M | re.S)
FENCE_WITH_WORDS = re.compile(r"^( *```\w+) .*$", re.M)
# A page, and the script whose output continues it.
GENERATED = {"reference/configuration.md": ["scripts/configuration_docs.py", "build/release/bin"],
             "reference/admin_methods.md": ["scripts/admin_schema.py", "--methods"]}

log = logging.getLogger("mkdocs.hooks.site")


def github_anchors() -> Callable[[str, str], str]:
    """Names the headings of one page. Repeated ones end in -1, -2 and so on."""
    seen: Counter[str] = Counter()

    def anchor(heading: str, separator: str) -> str:
        name = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", separator)
        seen[name] += 1
        return name if seen[name] == 1 else f"{name}-{seen[name] - 1}"
    return anchor


def site_path(path: str) -> str:
    """Where the site has this file of the source tree."""
    if path.startswith("docs/"):
        return path.removeprefix("docs/") + (".txt" if path.endswith(".tsv") else "")
    return SOURCE + path + ("" if path.endswith(KEEP_SUFFIX) else ".txt")


def tree_path(page: str) -> str:
    """The inverse of site_path() for a page."""
    return page.removeprefix(SOURCE) if page.startswith(SOURCE) else "docs/" + page


def replace_links(page: str, markdown: str, replace: Callable[[str], str]) -> str:
    """Replaces the path of each relative link. `replace` gets it relative to the top of the source tree."""
    def one(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = posixpath.normpath(posixpath.join(posixpath.dirname(tree_path(page)), match["path"]))
        if (TOP / target).is_dir():
            target = posixpath.join(target, "README.md")
        return f"]({replace(target)}{match['anchor'] or ''})"
    return CODE_OR_LINK.sub(one, markdown)


def on_files(files: Any, config: Any) -> None:
    pages = [file.src_uri for file in files.documentation_pages()]

    def publish(target: str) -> str:
        path = site_path(target)
        if files.get_file_from_path(path) is None and not target.startswith("../") and (TOP / target).is_file():
            file = File(path, config["docs_dir"], config["site_dir"], config["use_directory_urls"])
            file.abs_src_path = str(TOP / target)
            files.append(file)
            if target.endswith(".md"):
                pages.append(path)
        return target

    while pages:
        page = pages.pop()
        replace_links(page, (TOP / tree_path(page)).read_text(encoding="utf-8"), publish)


def on_nav(nav: Any, files: Any, **_: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed and not file.src_uri.startswith(SOURCE):
            log.warning("docs/%s is missing from the nav of mkdocs.yml", file.src_uri)


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    config["mdx_configs"]["toc"]["slugify"] = github_anchors()
    path = page.file.src_uri
    if path in GENERATED:
        markdown += subprocess.check_output([sys.executable, "-B", *GENERATED[path]], cwd=TOP, text=True)
    markdown = replace_links(path, markdown,
                             lambda target: posixpath.relpath(site_path(target), posixpath.dirname(path) or "."))
    return FENCE_WITH_WORDS.sub(r"\1", markdown)


class References(HTMLParser):
    """The anchors that a piece of HTML defines, and the addresses that it links to."""

    def __init__(self, html: str) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name == "href":
                self.links.append(value)


def on_env(env: Any, files: Any, **_: Any) -> None:
    """Checks the anchors, now that all pages are converted."""
    pages = {file.dest_uri: References(file.page.content) for file in files.documentation_pages()}
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), url.path)) if url.path else path
            if url.fragment and not url.scheme and target in pages:
                if unquote(url.fragment) not in pages[target].anchors:
                    log.warning("%s links to %s, which has no such heading", path, link)


def on_post_page(output: str, page: Any, **_: Any) -> None:
    for url in re.findall(r'<(?:img|link|script)\b[^>]*\b(?:href|src)="((?:https?:)?//[^"]*)', output):
        log.warning("%s loads %s from the internet", page.file.src_uri, url)
