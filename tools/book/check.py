"""Checks that each link of a built book leads to a file, and to an anchor of this file.

    check.py BOOK

Addresses on the web are not asked.
"""

from __future__ import annotations

import re
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote

# Markdown leaves the brackets of a link that it does not know, as in [<code>Name</code>].
UNKNOWN_LINK = re.compile(r"\[<code>[^<]*</code>\]")


class Page(HTMLParser):
    """The anchors and the links of a page."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.text = path.read_text(encoding="utf-8")
        self.feed(self.text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.append(value)


def check(book: Path) -> list[str]:
    """The mistakes of the book."""
    pages = {path: Page(path) for path in sorted(book.rglob("*.html"))}
    mistakes = [] if any(book.glob("searchindex*.js")) else [f"{book} has no index for the search"]
    links = 0
    for path, page in pages.items():
        broken = UNKNOWN_LINK.findall(page.text)
        for link in page.links:
            if link.startswith(("http://", "https://", "mailto:")):
                continue
            links += 1
            file, _, anchor = unquote(link).partition("#")
            target = (path.parent / file).resolve() if file else path
            has_anchor = not anchor or (target in pages and anchor in pages[target].anchors)
            if not target.is_file() or not has_anchor:
                broken.append(link)
        mistakes += [f"{path.relative_to(book)}: {link} leads nowhere" for link in broken]
    print(f"{len(pages)} pages with {links} links were checked.")
    return mistakes


if __name__ == "__main__":
    sys.exit("\n".join(check(Path(sys.argv[1]).resolve())) or None)
