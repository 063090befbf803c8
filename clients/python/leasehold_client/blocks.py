"""Blocks under a hold, and the callers that they belong to."""

from __future__ import annotations

import sys
from collections.abc import AsyncIterator, Callable, Iterator
from types import FrameType, TracebackType
from typing import Any, Generic, TypeVar, cast

from .drivers import need_asyncio, run, run_async
from .errors import Cancelled
from .holds import Held
from .outer import caller
from .shapes import KeyEvent
from .statements import statement_of, watched
from .steps import Cancel, Steps, raise_if, running_task
from .way import Feed

Entered = TypeVar("Entered", bound="Held | None")


class Block(Generic[Entered]):
    """A hold for a `with` or an `async with` block.

    In asyncio, a task that is cancelled while it waits leaves nothing behind. The loss of the hold
    cancels the block, which then ends with Lost.
    """

    _held: Entered | None = None

    def __init__(
        self, take: Callable[..., Steps[Entered]], arguments: tuple[Any, ...], options: Any
    ) -> None:
        self._unused = [(take, arguments)]
        self._options = options
        self._maker = running_task()

    def _begin(self) -> Steps[Entered]:
        # Of two threads with the same block, the first to leave would release the other's hold.
        try:
            take, arguments = self._unused.pop()
        except IndexError:
            said = "call the method of the client again: its result is for one block"
            raise RuntimeError(said) from None
        return take(*arguments, **self._options)

    def __enter__(self) -> Entered:
        statement = statement_of(self)
        held = run(self._begin(), self._options.get("cancel"))
        if held is not None:
            try:
                held._end_with(statement, held._abandon)
            except BaseException:  # of a signal that came with the grant
                held._abandon()
                raise
            held._enter(caller(), self._options)
            self._held = held
        return held

    @watched
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        held, self._held = self._held, None
        if held is not None:
            run(held._leave(error), None, True)

    async def __aenter__(self) -> Entered:
        refuse_cancel(self._options)
        statement, task = statement_of(self), need_asyncio()
        held = await run_async(self._begin(), False, task)
        if held is not None:
            try:
                held._end_with(statement, held._abandon)
            except BaseException:  # of a signal that came with the grant
                held._abandon()
                raise
            held._interrupt_on_loss(task, self._maker)
            held._enter(task, self._options)
            self._held = held
        return held

    @watched
    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        held, self._held = self._held, None
        if held is not None:
            await held.__aexit__(kind, error, traceback)


def refuse_cancel(options: Any) -> None:
    if options.get("cancel") is not None:
        raise TypeError("cancel the task: a call for asyncio has no option `cancel`")


class Awaited:
    """The work of a thread that a task waits for, as under `asyncio.to_thread`. asyncio does not
    tell the thread that the task was cancelled, and nobody would release its hold. So this reads
    the link between the two futures."""

    def __init__(self, future: Any, cancel: Cancel | None) -> None:
        self.future, self._cancel = future, cancel

    def is_given_up(self) -> bool:
        for callback in list(getattr(self.future, "_done_callbacks", ())):
            if getattr(callback, "__module__", None) == "asyncio.futures":
                for cell in getattr(callback, "__closure__", None) or ():
                    other = cell.cell_contents
                    if hasattr(other, "get_loop") and other.cancelled():
                        return True
        return False

    def is_set(self) -> bool:
        return self.is_given_up() or (self._cancel is not None and self._cancel.is_set())


def run_for_caller(steps: Steps[Entered], cancel: Cancel | None) -> Entered:
    """Takes a hold without a block."""
    frame: FrameType | None = sys._getframe() if "asyncio" in sys.modules else None
    while frame is not None and frame.f_globals.get("__name__") != "concurrent.futures.thread":
        frame = frame.f_back
    while frame is not None and not hasattr(frame.f_locals.get("self"), "future"):
        frame = frame.f_back
    if frame is None:
        return run(steps, cancel)
    awaited = Awaited(frame.f_locals["self"].future, cancel)
    held = run(steps, awaited)

    def release_if_given_up(future: Any) -> None:
        if held is not None and awaited.is_given_up() and not future.exception():
            if future.result() is held:
                held.release()

    awaited.future.add_done_callback(release_if_given_up)
    return held


class Stream(Iterator[KeyEvent], AsyncIterator[KeyEvent]):
    """Events for `for` and for `async for`."""

    def __init__(self, follow: Callable[[], Feed], cancel: Cancel | None) -> None:
        self._follow, self._cancel = follow, cancel
        self._feed: Feed | None = None
        self._is_closed = False

    def _next(self) -> Steps[Any]:
        if self._is_closed:
            raise Cancelled
        raise_if(self._cancel)
        self._feed = self._feed or self._follow()
        return self._feed.next()

    def __next__(self) -> KeyEvent:
        try:
            return cast("KeyEvent", run(self._next(), self._cancel))
        except Cancelled:
            self.close()
            raise StopIteration from None

    async def __anext__(self) -> KeyEvent:
        try:
            return cast("KeyEvent", await run_async(self._next()))
        except Cancelled:
            self.close()
            raise StopAsyncIteration from None

    def close(self) -> None:
        """Ends the stream, and its connection."""
        self._feed, self._is_closed = None, True
