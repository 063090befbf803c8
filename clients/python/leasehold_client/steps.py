"""Lets one implementation of each call serve both sync and async callers.

A call is a generator, called its "steps", that yields a `Pending` for whatever it waits for. The
same steps can be driven by a thread, an asyncio task (both in `drivers.py`) or the background
thread (`background.py`).
"""

from __future__ import annotations

import math
import sys
import threading
from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from .errors import Cancelled, Error
from .system import WINDOWS, now, poll_sockets

if TYPE_CHECKING:
    import socket

PIECE = 0.05  # seconds between checks for `cancel` and signals
CLOCK_CHECK_INTERVAL = (
    1.0  # seconds between clock checks, because timers do not count system suspend
)

Result = TypeVar("Result")
Steps = Generator["Pending", Any, Result]


class Cancel(Protocol):
    """A cancellation event. It is polled, never waited on, because a signal handler that sets it
    would deadlock on the event's lock if its own thread held it."""

    def is_set(self) -> bool: ...


class Abandoned(BaseException):
    """Raised in background steps whose caller has gone, so that they clean up."""


def raise_if(cancel: Cancel | None) -> None:
    if cancel is not None and cancel.is_set():
        raise Cancelled("the wait was cancelled")


def misses_signals() -> bool:
    """Whether this thread handles signals, but cannot do so while it waits for a lock."""
    return WINDOWS and threading.current_thread() is threading.main_thread()


def running_task() -> Any:
    """Returns the current asyncio task or None, without importing asyncio."""
    module = sys.modules.get("asyncio.tasks")
    loop = module and module.events._get_running_loop()
    return module.current_task(loop) if module and loop else None


class Pending:
    """Something that steps wait for. The base class completes immediately, with the caller's event
    loop or None."""

    sock: socket.socket | None = None
    writes = False
    #: For a wait that `close` aborts, the transport's `close_count` when the wait started.
    close_count = 0

    def block(self, cancel: Cancel | None) -> Any:
        return None

    async def wait(self, loop: Any) -> Any:
        return loop

    def poll(self, wake: Callable[[], None]) -> Any:
        """Returns the result, or `...` to keep waiting until `wake` is called or `due` passes."""
        return None

    def due(self) -> float:
        return math.inf

    def abandon(self) -> None:
        """Signals that the caller may never wait for this again. An acquisition is withdrawn and
        its grant released, whereas a release continues and can still be awaited. Never blocks, and
        is safe to call again."""


def started(steps: Steps[Result]) -> Steps[Result]:
    """Immediately starts steps that finish a hold, such as a release. The returned steps only wait
    for the result, so the caller may drop them."""
    try:
        pending = next(steps)
        pending.abandon()
    except (StopIteration, Error, Cancelled) as end:
        return resumed(steps, end)
    except BaseException:
        steps.close()
        raise
    return resumed(steps, pending)


def resumed(steps: Steps[Result], pending: Pending | Exception) -> Steps[Result]:
    """Resumes steps that are waiting for `pending`, or that finished with that exception."""
    try:
        if isinstance(pending, Exception):
            raise pending
        while True:
            try:
                result = yield pending
            except Error as error:
                pending = steps.throw(error)
            else:
                pending = steps.send(result)
    except StopIteration as end:
        outcome: Result = end.value
        return outcome
    finally:
        steps.close()


class Signal:
    """A one-shot event that any thread may set."""

    def __init__(self) -> None:
        self.is_set = False
        self.listeners: set[Callable[[], object]] = set()

    def set(self) -> None:
        self.is_set = True
        for listener in list(self.listeners):
            listener()


class Wait(Pending):
    """Waits for a socket or a `Signal`, and returns False if `until` passes first. Timeouts are not
    exceptions, so they cannot be confused with the application's own."""

    def __init__(
        self,
        until: float,
        sock: socket.socket | None = None,
        writes: bool = False,
        signal: Signal | None = None,
    ) -> None:
        self.until, self.sock, self.writes, self.signal = until, sock, writes, signal

    def due(self) -> float:
        return self.until

    def is_ready(self, seconds: float = 0.0) -> bool:
        if self.sock is None:
            return self.signal is not None and self.signal.is_set
        fd = self.sock.fileno()
        return fd < 0 or bool(poll_sockets([(fd, self.writes)], seconds))

    def poll(self, wake: Callable[[], None]) -> Any:
        if self.signal is not None:
            self.signal.listeners.add(wake)
        return self.is_ready() or (False if now() >= self.until else ...)

    def block(self, cancel: Cancel | None) -> bool:
        asleep = threading.Lock()
        asleep.acquire()
        if self.signal is not None:
            self.signal.listeners.add(asleep.release)
        interval = CLOCK_CHECK_INTERVAL if cancel is None and not misses_signals() else PIECE
        while True:
            raise_if(cancel)
            left = max(0.0, min(self.until - now(), interval))
            if self.is_ready(left):
                return True
            if left == 0.0:
                return False
            if self.sock is None:
                asleep.acquire(timeout=left)

    async def wait(self, loop: Any) -> bool:
        import asyncio

        woken = loop.create_future()

        def wake() -> None:
            if not woken.done():
                woken.set_result(None)

        if self.signal is not None:
            self.signal.listeners.add(lambda: call_soon(loop, wake))
            if self.signal.is_set:
                return True
        fd = -1 if self.sock is None else self.sock.fileno()
        if fd >= 0:
            try:
                (loop.add_writer if self.writes else loop.add_reader)(fd, wake)
            except NotImplementedError:  # the Windows event loop
                while not self.is_ready() and now() < self.until:
                    await asyncio.sleep(0.005)
                return self.is_ready()
        timer = None if self.until == math.inf else loop.call_later(self.until - now(), wake)
        try:
            await woken
        finally:
            if timer is not None:
                timer.cancel()
            if fd >= 0:
                (loop.remove_writer if self.writes else loop.remove_reader)(fd)
        return self.is_ready()


def call_soon(loop: Any, call: Callable[[], object]) -> None:
    """Schedules a call from any thread, unless the loop is closed."""
    try:
        loop.call_soon_threadsafe(call)
    except RuntimeError:
        pass


class Backoff:
    """Exponential backoff with jitter, capped at `longest` seconds."""

    def __init__(self, longest: float) -> None:
        self._next, self._longest = min(0.02, longest), longest

    def next(self) -> float:
        import random

        delay, self._next = self._next, min(self._next * 2, self._longest)
        return delay * random.uniform(0.5, 1.0)

    def sleep(self, until: float = math.inf) -> Wait:
        return Wait(min(until, now() + self.next()))
