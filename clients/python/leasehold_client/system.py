"""Clocks, socket polling and fork detection for Linux, macOS and Windows."""

from __future__ import annotations

import contextlib
import math
import os
import select
import sys
import time
from collections.abc import Callable
from typing import Any

#: On Windows, Ctrl-C does not interrupt a lock wait, and `select` only accepts sockets.
WINDOWS = sys.platform == "win32"
MOST_SELECTED = 512  # sockets: CPython's FD_SETSIZE on Windows
SELECT_POLL_INTERVAL = 0.002  # seconds between polls when there are more sockets than that


def clock_of_old_mac_build() -> Callable[[], float]:
    """Calls `clock_gettime` through ctypes, because Python builds for macOS 10.9 lack it (CPython
    issue 83384). CLOCK_MONOTONIC is 6 in the system's `time.h`."""
    import ctypes

    clock_gettime, timespec = ctypes.PyDLL(None).clock_gettime, ctypes.c_long * 2

    def read() -> float:
        moment = timespec()
        if clock_gettime(6, moment) != 0:
            raise OSError("this platform has no clock that keeps running during suspend")
        return float(moment[0] + moment[1] / 1e9)

    return read


# A lease keeps expiring during suspend, which `time.monotonic` does not count on Linux and macOS.
# These clocks do:
# - Linux: CLOCK_BOOTTIME (`clock_gettime(2)`).
# - macOS: CLOCK_MONOTONIC (Apple's `clock_gettime(3)`).
# - Windows: the performance counter (Microsoft, "Acquiring high-resolution time stamps"). Before
#   Python 3.13, `time.monotonic` has a resolution of 16 ms there.
CLOCK: int | None = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
if CLOCK is None:
    other_clock = time.perf_counter if WINDOWS else clock_of_old_mac_build()


def now() -> float:
    """Returns the seconds on a monotonic clock that keeps running during suspend."""
    return other_clock() if CLOCK is None else time.clock_gettime(CLOCK)


class Bell:
    """A socket pair that wakes a thread. It is only closed with its last reference, so that nothing
    writes to a reused descriptor."""

    def __init__(self, socket_module: Any) -> None:
        self.ends = socket_module.socketpair()
        for end in self.ends:
            end.setblocking(False)
        if WINDOWS:  # the pair is a TCP connection, which would delay small writes
            self.ends[1].setsockopt(socket_module.IPPROTO_TCP, socket_module.TCP_NODELAY, 1)

    def ring(self) -> None:
        with contextlib.suppress(BlockingIOError):
            self.ends[1].send(b"!")

    def silence(self) -> None:
        with contextlib.suppress(BlockingIOError):
            self.ends[0].recv(4096)

    def __del__(self) -> None:
        for end in getattr(self, "ends", ()):
            end.close()


def poll_sockets(wanted: list[tuple[int, bool]], seconds: float) -> set[int]:
    """Waits until a descriptor is readable, or writable if its flag is set."""
    if not hasattr(select, "poll"):
        return select_sockets(list(dict(wanted).items()), seconds)
    poll = select.poll()
    for fd, writes in wanted:
        poll.register(fd, select.POLLOUT if writes else select.POLLIN)
    return {fd for fd, _ in poll.poll(math.ceil(seconds * 1000))}


def select_sockets(wanted: list[tuple[int, bool]], seconds: float) -> set[int]:
    """Fallback for Windows and macOS builds without `poll`. It may return early. Windows rejects
    both empty and large socket sets."""
    import selectors

    if not wanted:
        time.sleep(seconds)
    if len(wanted) > MOST_SELECTED:
        seconds = min(seconds, SELECT_POLL_INTERVAL)
    ready: set[int] = set()
    try:
        for first in range(0, len(wanted), MOST_SELECTED):
            with selectors.DefaultSelector() as selector:
                for fd, writes in wanted[first : first + MOST_SELECTED]:
                    selector.register(fd, selectors.EVENT_WRITE if writes else selectors.EVENT_READ)
                ready.update(key.fd for key, _ in selector.select(0.0 if first else seconds))
    except OSError as error:
        if error.errno is None:  # raised by the application's signal handler
            raise
        # Another thread closed a socket. Report all as ready, so that its user finds out.
        time.sleep(min(seconds, SELECT_POLL_INTERVAL))
        return {fd for fd, _ in wanted}
    return ready


#: Increases with each fork, because a child may reuse a dead ancestor's PID.
GENERATION = [0]


def process_id() -> int:
    """Returns a process id that differs from every ancestor's."""
    return os.getpid() + GENERATION[0]


def count_fork() -> None:
    GENERATION[0] += 1 << 32


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=count_fork)
