"""Copies the manual's pages, and the files that they link to, into the sources of mdBook.

    gather.py REPOSITORY FOLDER

docs/README.md lists the users' pages, and the table in docs/development.md those for contributors.
Each file keeps its path, so the same links work in the repository and in the book.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from dataclasses import dataclass, replace
from pathlib import Path

CONTENTS = Path("docs/README.md")
DEVELOPMENT = Path("docs/development.md")
LISTS = f"{CONTENTS} or {DEVELOPMENT}"
# A page of these kinds needs no line in the contents. It follows the last page of its kind.
FOUND = ("docs/recipes/*.md", "crates/**/DESIGN.md")
# Each of these pages has to be in the book.
WANTED = ("docs/**/*.md", "clients/*/README.md", "crates/stores/*/README.md")
# The modules whose page has another name.
MODULES = {"fence": Path("docs/fences.md"), "transaction": Path("docs/transactions.md")}

CODE_BLOCK = re.compile(r"^( *```.*?^ *```$)", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\[((?:`[^`]*`|[^\[\]`])*)\]\(([^()\s]+)\)")
# rustdoc finds the target of [`Name`] by itself.
NAME = re.compile(r"\[(`([\w:]+)`)\](?![(\[])")
RUST_PATH = re.compile(r"\w+(::\w+)*")
# A path of the repository in backquotes. In `crates/NAME`, the capitals stand for any name.
PATH = re.compile(r"`((?:crates|clients|docs|tools)/[\w./*-]*[\w*])/?`")


@dataclass(frozen=True)
class Page:
    """A line of the contents. Its path counts from the root of the repository."""

    part: str
    title: str
    path: Path
    # The sidebar folds a nested page away under the page before it.
    is_nested: bool = False


def followed(page: Path, link: str) -> Path:
    """The file to which a link of a page leads."""
    return Path(os.path.normpath(page.parent / link))


def title_of(root: Path, path: Path) -> str:
    """The first heading of a page."""
    text = (root / path).read_text(encoding="utf-8")
    if not text.startswith("# "):
        sys.exit(f"{path} has no title. Begin it with a heading, or list it in {LISTS}.")
    return text[2:].partition("\n")[0]


def matching(root: Path, pattern: str) -> list[Path]:
    """The files that match a pattern."""
    return sorted(path.relative_to(root) for path in root.glob(pattern))


def contents(root: Path) -> list[Page]:
    """The pages of the book, in their order."""
    pages, part = [], ""
    for line in (root / CONTENTS).read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            part = line[3:]
        elif line.startswith("- ") and (link := LINK.match(line, 2)):
            pages.append(Page(part, link[1], followed(CONTENTS, link[2])))
    part = "For contributors"
    pages.append(Page(part, title_of(root, DEVELOPMENT), DEVELOPMENT))
    for line in (root / DEVELOPMENT).read_text(encoding="utf-8").splitlines():
        if line.startswith("| ") and (link := LINK.match(line, 2)):
            pages.append(Page(part, link[1], followed(DEVELOPMENT, link[2]), is_nested=True))
    for pattern in FOUND:
        kind = matching(root, pattern)
        for path in kind:
            if all(page.path != path for page in pages):
                last = max(at for at, page in enumerate(pages) if page.path in kind)
                pages.insert(last + 1, replace(pages[last], title=title_of(root, path), path=path))
    # The first page is the front page of the book.
    pages.insert(1, Page(pages[0].part, "Contents", CONTENTS))
    return pages


def from_rustdoc(page: Page, text: str, modules: dict[str, Path]) -> str:
    """A page of rustdoc as plain Markdown: with a title, and without links to items of Rust."""

    def link(match: re.Match[str]) -> str:
        words, target = match[1], match[2]
        if not RUST_PATH.fullmatch(target):
            return match[0]
        other = modules.get(target.rpartition("::")[2], page.path)
        if other == page.path:
            return words
        return f"[{words}]({os.path.relpath(other, page.path.parent)})"

    parts = CODE_BLOCK.split(text)
    for at in range(0, len(parts), 2):
        lower = re.sub(r"^#(?=#* )", "##", parts[at], flags=re.MULTILINE)
        parts[at] = NAME.sub(link, LINK.sub(link, lower))
    return f"# {page.title}\n\n{''.join(parts)}"


def linked(page: Page, text: str) -> list[Path]:
    """The files of the repository to which a page links."""
    prose = "".join(CODE_BLOCK.split(text)[::2])
    targets = (link[2].partition("#")[0] for link in LINK.finditer(prose))
    return [followed(page.path, target) for target in targets if target and ":" not in target]


def summary(pages: list[Page]) -> str:
    """The contents as mdBook reads them."""
    lines, part = ["# Summary"], ""
    for page in pages:
        if page.part != part:
            part = page.part
            lines.append(f"\n# {part}\n")
        indent = "  " if page.is_nested else ""
        lines.append(f"{indent}- [{page.title}]({page.path})")
    return "\n".join(lines) + "\n"


def gather(root: Path, folder: Path) -> list[str]:
    """Writes the sources of the book, and returns the mistakes of the pages."""
    pages, sources = contents(root), folder / "src"
    paths = {page.path for page in pages}
    wanted = (path for pattern in WANTED for path in matching(root, pattern))
    mistakes = [f"{path} is not in {LISTS}" for path in wanted if path not in paths]
    # A link of rustdoc leads to the page that has the name of its module or its method.
    modules = {path.stem: path for path in paths if path.parent == CONTENTS.parent}

    def place(path: Path) -> Path:
        (sources / path).parent.mkdir(parents=True, exist_ok=True)
        return sources / path

    for page in pages:
        if not (root / page.path).is_file():
            mistakes.append(f"{LISTS} lists {page.path}, which is no file")
            continue
        text = (root / page.path).read_text(encoding="utf-8")
        if not text.startswith("# "):
            text = from_rustdoc(page, text, {**modules, **MODULES})
        place(page.path).write_text(text, encoding="utf-8")
        for name in PATH.findall(text):
            if not any(root.glob(re.sub(r"(?<=/)[A-Z]+(?=/|$)", "*", name))):
                mistakes.append(f"{page.path} names {name}, which does not exist")
        for path in linked(page, text):
            if path.parts[:1] == ("..",) or not (root / path).is_file():
                mistakes.append(f"{page.path} links to {path}, which is no file of the repository")
            elif path.suffix != ".md":
                shutil.copyfile(root / path, place(path))
            elif path not in paths:
                mistakes.append(f"{page.path} links to {path}, which is not in {LISTS}")
    place(Path("SUMMARY.md")).write_text(summary(pages), encoding="utf-8")
    shutil.copyfile(root / "docs/book.toml", folder / "book.toml")
    return mistakes


if __name__ == "__main__":
    repository, into = map(Path, sys.argv[1:])
    sys.exit("\n".join(gather(repository, into)) or None)
