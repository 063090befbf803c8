"""Detects whether a signal may have caused a job's `sys.exit`, whose exit code then says nothing
about whether the work finished.

A SIGTERM handler often calls `sys.exit(0)`, or sets a flag that leads to it. The wakeup descriptor
is the only way to detect that an arbitrary handler has run.
"""

from __future__ import annotations

import contextlib
import os
import signal

from ..system import WINDOWS, poll_sockets, process_id

WAKEUP_DELAY = 0.05  # seconds: on Windows, the wakeup byte travels over TCP
#: Each process's wakeup pipe. It is never closed, because a library may restore its descriptor.
WAKEUPS: dict[int, tuple[int, int]] = {}


def new_wakeup() -> tuple[int, int]:
    """Returns a read end and a non-blocking write end."""
    if WINDOWS:
        import socket

        ends = socket.socketpair()
        ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        ends[1].setblocking(False)
        return ends[0].detach(), ends[1].detach()
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    return reader, writer


def has_handlers() -> bool:
    handlers = (signal.getsignal(number) for number in signal.valid_signals())
    return any(callable(it) and it is not signal.default_int_handler for it in handlers)


class SignalWatch:
    """Watches for signals on the main thread, but only if no handlers are installed yet. Otherwise
    a signal may already have arrived, or the wakeup descriptor may be in use."""

    def __init__(self) -> None:
        self._pipe: tuple[int, int] | None = None
        self._previous = -1
        if has_handlers():
            return
        with contextlib.suppress(OSError, ValueError):  # another thread or interpreter
            if process_id() not in WAKEUPS:
                WAKEUPS[process_id()] = new_wakeup()
            reader, writer = WAKEUPS[process_id()]
            self._previous = signal.set_wakeup_fd(writer, warn_on_full_buffer=False)
            if self._previous not in (-1, writer):
                signal.set_wakeup_fd(self._previous)
                return
            self._pipe = (reader, writer)

    def end(self, is_exit: bool) -> bool:
        """Stops watching, and returns True only if it is certain that no signal was handled."""
        pipe, self._pipe = self._pipe, None
        if pipe is None:
            return False
        try:
            present = signal.set_wakeup_fd(self._previous, warn_on_full_buffer=False)
            if present != pipe[1]:
                signal.set_wakeup_fd(present)
                return False
        except (OSError, ValueError):  # the block is exiting on another thread
            return False
        return not poll_sockets([(pipe[0], False)], WAKEUP_DELAY if WINDOWS and is_exit else 0.0)
