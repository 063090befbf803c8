"""Each call is written once, as a generator that yields whatever it waits for. A thread, a task of
asyncio and the background thread all drive the same steps (`drivers.py`, `background.py`)."""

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

PIECE = 0.05  # seconds between two looks at `cancel` and at signals
LOOK = 1.0  # seconds between two looks at the clock: no timer counts the sleep of the machine

Result = TypeVar("Result")
Steps = Generator["Pending", Any, Result]


class Cancel(Protocol):
    """It is only asked, and never waited for: a signal handler that sets an event would otherwise
    wait for the lock that its own thread has."""

    def is_set(self) -> bool: ...


class Abandoned(BaseException):
    """The caller has gone. Steps in the background get it, and tidy up."""


def raise_if(cancel: Cancel | None) -> None:
    if cancel is not None and cancel.is_set():
        raise Cancelled("the wait was cancelled")


def misses_signals() -> bool:
    """Whether this thread handles signals, and does so only after its wait for a lock."""
    return WINDOWS and threading.current_thread() is threading.main_thread()


def running_task() -> Any:
    """The task of asyncio that runs, or None. Most programs do not import asyncio."""
    module = sys.modules.get("asyncio.tasks")
    loop = module and module.events._get_running_loop()
    return module.current_task(loop) if module and loop else None


class Pending:
    """Something that steps wait for. This class itself answers at once, with the event loop of the
    caller or None."""

    sock: socket.socket | None = None
    writes = False
    #: For a wait that `close` ends: the `closings` of its way when it began.
    closings = 0

    def block(self, cancel: Cancel | None) -> Any:
        return None

    async def wait(self, loop: Any) -> Any:
        return loop

    def look(self, wake: Callable[[], None]) -> Any:
        """The result, or `...` if the wait goes on until `wake` is called, or until `due`."""
        return None

    def due(self) -> float:
        return math.inf

    def abandon(self) -> None:
        """Nobody may wait for it any more. A claim is withdrawn, and its grant is released. The end
        of a hold goes on, and can still be waited for. This never blocks, and may be repeated."""


def started(steps: Steps[Result]) -> Steps[Result]:
    """Begins the end of a hold now. The returned steps only wait for it, and may be dropped."""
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
    """Goes on with steps that wait for `pending`, or have ended with it."""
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
    """Any thread may set it, once."""

    def __init__(self) -> None:
        self.is_set = False
        self.listeners: set[Callable[[], object]] = set()

    def set(self) -> None:
        self.is_set = True
        for listener in list(self.listeners):
            listener()


class Wait(Pending):
    """Waits until a moment, or until a socket is ready or a signal is set. Returns False if the
    moment came first. So no time limit is an exception, and those of the program stay its own."""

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

    def look(self, wake: Callable[[], None]) -> Any:
        if self.signal is not None:
            self.signal.listeners.add(wake)
        return self.is_ready() or (False if now() >= self.until else ...)

    def block(self, cancel: Cancel | None) -> bool:
        asleep = threading.Lock()
        asleep.acquire()
        if self.signal is not None:
            self.signal.listeners.add(asleep.release)
        piece = LOOK if cancel is None and not misses_signals() else PIECE
        while True:
            raise_if(cancel)
            left = max(0.0, min(self.until - now(), piece))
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
            except NotImplementedError:  # the loop of Windows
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
    """Calls from any thread, unless the loop was closed."""
    try:
        loop.call_soon_threadsafe(call)
    except RuntimeError:
        pass


class Pause:
    """Pauses that grow up to `longest` seconds, and differ from client to client."""

    def __init__(self, longest: float) -> None:
        self._next, self._longest = min(0.02, longest), longest

    def next(self) -> float:
        import random

        pause, self._next = self._next, min(self._next * 2, self._longest)
        return pause * random.uniform(0.5, 1.0)

    def rest(self, until: float = math.inf) -> Wait:
        return Wait(min(until, now() + self.next()))
