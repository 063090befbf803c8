"""Prints the client as one file, to be copied: python3 single_file.py > leasehold_client.py

The modules follow each other in the order of their imports, and share one namespace.
"""

from __future__ import annotations

import ast
import pathlib
import sys

PACKAGE = pathlib.Path(__file__).parent / "leasehold_client"


def add(name: str, texts: dict[str, str], homes: dict[str, str]) -> None:
    """Adds a module to `texts`, after those that it imports. `homes` maps names to modules."""
    if name in texts:
        return
    text = (PACKAGE / f"{name}.py").read_text()
    tree, lines = ast.parse(text), text.splitlines(keepends=True)
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and (node.level or node.module == "__future__"):
            if node.level:
                path = name.split("/")[: -node.level] + str(node.module).split(".")
                add("/".join(path), texts, homes)
            for number in range(node.lineno - 1, node.end_lineno or 0):
                lines[number] = ""
    for node in tree.body:
        targets = getattr(node, "targets", [getattr(node, "target", None)])
        defined = [it.id for it in targets if isinstance(it, ast.Name)]
        for each in [node.name] if hasattr(node, "name") else defined:
            if homes.setdefault(each, name) != name:
                sys.exit(f"{name}.py and {homes[each]}.py both define {each}: rename one of them")
    texts[name] = "".join(lines)


def main() -> None:
    texts: dict[str, str] = {}
    add("__init__", texts, {})
    _, about, exports = texts.pop("__init__").split('"""')
    for line in (PACKAGE.parent / "LICENSE-MIT").read_text().splitlines():
        print(f"# {line}".rstrip())
    print("#\n# SPDX-License-Identifier: MIT OR Apache-2.0\n")
    print(f'"""{about}"""\n\nfrom __future__ import annotations{exports}')
    for name, text in texts.items():
        print(f"\n# {name}.py\n{text}")


if __name__ == "__main__":
    main()
