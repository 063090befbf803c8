"""Removes the build directory from the SBOMs in wheels: strip_build_path.py DIRECTORY WHEEL...

maturin identifies each of the workspace's crates by its absolute path, which would reveal the build
machine's layout and make the wheel depend on it.
"""

from __future__ import annotations

import base64
import hashlib
import pathlib
import re
import sys
import zipfile


def strip(root: pathlib.Path, wheel: pathlib.Path) -> None:
    with zipfile.ZipFile(wheel) as source:
        entries = source.infolist()
        files = {entry.filename: source.read(entry) for entry in entries}
    [record] = [name for name in files if name.endswith(".dist-info/RECORD")]
    for name in [name for name in files if ".dist-info/sboms/" in name]:
        for prefix in (root.as_uri(), f"file://{root}"):
            files[name] = files[name].replace(f"{prefix}/".encode(), b"file://./")
        digest = base64.urlsafe_b64encode(hashlib.sha256(files[name]).digest()).rstrip(b"=")
        row = b"%s,sha256=%s,%d" % (name.encode(), digest, len(files[name]))
        files[record] = re.sub(rb"(?m)^%s,[^\r\n]*" % re.escape(name.encode()), row, files[record])
    with zipfile.ZipFile(wheel, "w") as target:
        for entry in entries:
            target.writestr(entry, files[entry.filename])


if __name__ == "__main__":
    for argument in sys.argv[2:]:
        strip(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(argument))
