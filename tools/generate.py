#!/usr/bin/env python3
"""Generates files from the definitions in crates/operations and from docs/examples.

    tools/generate.py           writes them
    tools/generate.py --schema  first writes schema.json from the Rust types, which needs cargo
    tools/generate.py --check   fails if one of them is stale

Each module in tools/codegen has a `files` function, which maps each path to its contents.
"""

import importlib
import json
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.dont_write_bytecode = True


def generated() -> dict[str, str]:
    schema = json.loads((ROOT / "crates/operations/schema.json").read_text(encoding="utf-8"))
    files: dict[str, str] = {}
    for module in sorted((ROOT / "tools/codegen").glob("for_*.py")):
        files |= importlib.import_module(f"codegen.{module.stem}").files(schema)
    return files


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["--schema"], ["--check"]):
        print(__doc__, file=sys.stderr)
        return 64
    if arguments == ["--schema"]:
        command = ["cargo", "test", "--locked", "-p", "leasehold-operations", "--lib", "schema"]
        subprocess.run(command, cwd=ROOT, env=os.environ | {"WRITE_SCHEMA": "yes"}, check=True)
    stale = []
    for name, text in generated().items():
        path = ROOT / name
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            stale.append(name)
            if arguments != ["--check"]:
                path.write_bytes(text.encode())
    if arguments == ["--check"] and stale:
        print(f"These files are stale; run tools/generate.py: {', '.join(stale)}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
