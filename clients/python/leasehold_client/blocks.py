"""The context managers and event streams that the client returns."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator
from types import TracebackType
from typing import Any, Generic, NoReturn, TypeVar, cast

from .block_stack import caller
from .claims import Claim
from .drivers import eager, need_asyncio, run, run_async
from .errors import Cancelled
from .holds import Held
from .introspection import statement_of, watched
from .shapes import KeyEvent
from .steps import Cancel, Steps, raise_if, running_task
from .transport import Feed

Entered = TypeVar("Entered", bound="Held | None")


class NoTruthValue:
    """Rejects `if client.lock(key):`, whose body would run without the lock."""

    def __bool__(self) -> NoReturn:
        raise TypeError(
            "a block takes its lock only in a `with` statement, so it cannot be used as a "
            "condition. Use `with client.lock(key, wait=0):` and catch NotAcquired, or "
            "`if held := client.try_acquire(key):` followed by `with held:`."
        )


class Block(NoTruthValue, Generic[Entered]):
    """Holds a lock for one `with` or `async with` block.

    With asyncio, a task that is cancelled while waiting leaves the queue and holds nothing. Losing
    the lock cancels the block, which then raises Lost.
    """

    _held: Entered | None = None

    def __init__(
        self, take: Callable[..., Steps[Entered]], arguments: tuple[Any, ...], options: Any
    ) -> None:
        self._unused = [(take, arguments)]
        self._options = options
        self._creator = running_task()

    def _begin(self) -> Steps[Entered]:
        # Single use: if two threads shared a block, the first to exit would release the other's
        # hold.
        try:
            take, arguments = self._unused.pop()
        except IndexError:
            message = "this context manager was already used. Call the client's method again."
            raise RuntimeError(message) from None
        return take(*arguments, **self._options)

    def __enter__(self) -> Entered:
        statement, claim = statement_of(self), Claim()
        try:
            held = claim.take(self._begin(), self._options.get("cancel"))
            if held is not None:
                held._end_with(statement)
                held._enter(caller(), self._options)
                self._held = held
            return held
        except BaseException:
            claim.abandon()
            raise

    @watched
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        held, self._held = self._held, None
        if held is not None:
            run(held._leave(error))

    async def __aenter__(self) -> Entered:
        reject_cancel(self._options)
        statement, task, claim = statement_of(self), need_asyncio(), Claim()
        try:
            held = await claim.take_async(self._begin(), task)
            if held is not None:
                held._end_with(statement)
                held._interrupt_on_loss(task, self._creator)
                held._enter(task, self._options)
                self._held = held
            return held
        except BaseException:
            claim.abandon()
            raise

    @watched
    @eager
    def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> Steps[None]:
        held, self._held = self._held, None
        if held is not None:
            yield from held._leave_task(error)


# Python quotes `__name__` when a block is called, awaited or lacks an attribute, and may cut it at
# 50 characters. Defining `__call__` or `__await__` would allow a better message, but would break
# programs that test `callable` or `isawaitable`. `repr` and pickle use `__qualname__`.
Block.__name__ = "Block (use `with`, `async with`, @locked or @once)"


def reject_cancel(options: Any) -> None:
    if options.get("cancel") is not None:
        raise TypeError("async calls do not support `cancel`. Cancel the task instead.")


class Stream(Iterator[KeyEvent], AsyncIterator[KeyEvent]):
    """An iterator of events that supports both `for` and `async for`."""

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
        """Closes the stream and its connection."""
        self._feed, self._is_closed = None, True
