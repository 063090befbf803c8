"""The native engine for `leasehold_client`, which is its only user.

A forked child inherits none of the engine's threads, but does inherit their mutexes, possibly
locked, and SQLite there believes that it holds the parent's file locks. This state cannot be
repaired, so the child leaves it alone and loads a fresh copy of the extension module.

A sub-interpreter also loads a copy. Since Python 3.12, each interpreter numbers its own types for
the method cache, so a class from a shared module would collide with another class's number.
"""

from __future__ import annotations

import contextlib
import importlib.machinery
import importlib.util
import os
import sys
import threading
from collections.abc import Callable
from typing import Any

_NAME = f"{__name__}._native"
_PREFIX = "leasehold-native-"


def _interpreter() -> int:
    """Returns the id of the current sub-interpreter if it needs a copy, or else 0."""
    if sys.version_info >= (3, 12):
        with contextlib.suppress(ImportError):
            if sys.version_info >= (3, 13):
                return int(importlib.import_module("_interpreters").get_current()[0])
            return int(importlib.import_module("_xxsubinterpreters").get_current())
    return 0


INTERPRETER = _interpreter()
#: Converts a problem to an exception. Set by the client and called by the extension module.
error_of: Callable[[dict[str, Any]], BaseException]
#: The copies that this process has loaded or inherited. Only the last one may be in use.
_modules: list[Any] = []
if not INTERPRETER:
    from . import _native

    _modules.append(_native)
_loading = threading.RLock()
#: An in-memory file for the next copy, and its inode. All children share its pages.
_spare: tuple[int, int] | None = None


def module() -> Any:
    """Returns this process's extension module, loading a copy if needed."""
    if not _modules or _works_in() not in (0, os.getpid()):
        with _loading:
            if not _modules:
                _modules.append(_load_copy())
            elif _works_in() not in (0, os.getpid()):
                _close_file_locks()  # a fork from C, as in uWSGI, runs no hooks
                _modules.append(_load_copy())
    return _modules[-1]


def _works_in() -> int:
    return int(_modules[-1].works_in()) if _modules else 0


def _write_copy(fd: int) -> None:
    path = getattr(importlib.util.find_spec(_NAME), "origin", None) or _NAME
    with open(path, "rb") as source, open(fd, "wb", closefd=False) as target:
        while piece := source.read(1 << 20):
            target.write(piece)


def _spare_file() -> int:
    global _spare
    with contextlib.suppress(OSError):  # a daemon closes all descriptors
        if _spare is not None and os.fstat(_spare[0]).st_ino == _spare[1]:
            return _spare[0]
    fd = os.memfd_create("leasehold-native")
    try:
        _write_copy(fd)
    except BaseException:
        os.close(fd)
        raise
    _spare = (fd, os.fstat(fd).st_ino)
    return fd


def _load(path: str) -> Any:
    loader = importlib.machinery.ExtensionFileLoader(_NAME, path)
    copy = loader.create_module(importlib.machinery.ModuleSpec(loader.name, loader, origin=path))
    loader.exec_module(copy)
    return copy


def _load_copy_on_windows() -> Any:
    """Loads a copy from a temporary file. Windows cannot load a file that is open for writing, or
    delete one that is open or loaded, so each call deletes the files left by exited processes."""
    import glob
    import tempfile

    for old in glob.glob(os.path.join(glob.escape(tempfile.gettempdir()), f"{_PREFIX}*.pyd")):
        with contextlib.suppress(OSError):
            os.remove(old)
    fd, path = tempfile.mkstemp(".pyd", _PREFIX)
    with open(path, "rb"):
        with open(fd, "wb"):
            _write_copy(fd)
        return _load(path)


def _load_copy() -> Any:
    global _spare
    if sys.platform == "win32":
        return _load_copy_on_windows()
    if hasattr(os, "memfd_create"):
        with contextlib.suppress(OSError, ImportError):  # the OS may forbid executing a memfd
            fd, _spare = _spare_file(), None
            try:
                # The dynamic linker also identifies libraries by path, so make each path unique.
                return _load(f"/proc/self/{'./' * INTERPRETER}fd/{'./' * len(_modules)}{fd}")
            finally:
                os.close(fd)
    import tempfile

    with tempfile.NamedTemporaryFile(prefix=_PREFIX, suffix=".so") as file:
        _write_copy(file.fileno())
        return _load(file.name)


def _path_of(fd: int) -> str:
    if sys.platform == "darwin":
        import fcntl

        return os.fsdecode(fcntl.fcntl(fd, fcntl.F_GETPATH, bytes(1024)).rstrip(b"\0"))
    return os.readlink(f"/proc/self/fd/{fd}")


def _close_file_locks() -> None:
    """Drops inherited flock(2) locks, which last until every copy of the descriptor is closed.
    Otherwise a child would keep its dead parent's holds and fenced file locks alive."""
    with contextlib.suppress(OSError), open(os.devnull, "rb") as nothing:
        for fd in map(int, os.listdir("/dev/fd")):
            with contextlib.suppress(OSError):
                folder, name = os.path.split(_path_of(fd).removesuffix(" (deleted)"))
                is_peer = folder.endswith("-peers") and name.endswith(".lock")
                if is_peer or name.endswith(".fence.lock"):
                    # Keep the descriptor number in use, because the old copy still refers to it.
                    os.dup2(nothing.fileno(), fd, inheritable=False)


def _before_fork() -> None:
    if _works_in() and hasattr(os, "memfd_create"):
        with contextlib.suppress(OSError), _loading:  # the child tries again
            _spare_file()


def _in_child() -> None:
    global _loading
    _loading = threading.RLock()
    if _works_in():
        for each in _modules:
            each.note_fork()
        _close_file_locks()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_child=_in_child)
