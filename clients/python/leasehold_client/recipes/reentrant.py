"""Blocks with `reentrant=True`, which share one hold within a thread or task."""

from __future__ import annotations

import contextlib
import sys
import weakref
from types import TracebackType
from typing import Any, cast

from ..block_stack import (
    BLOCK_STACK,
    InnerBlock,
    caller,
    covers,
    open_blocks,
    push_block,
    trio_task,
)
from ..blocks import Block, reject_cancel
from ..calls import Calls
from ..claims import Claim
from ..drivers import eager, need_asyncio, run
from ..errors import Lost, Nested
from ..generated.options import LockOptions
from ..holds import Held
from ..introspection import Statement, statement_of, watched
from ..steps import Steps, raise_if
from ..system import process_id


def innermost_runner() -> Any:
    """Like `caller`, but also tells apart the greenlets and the trio tasks of one thread."""
    if (task := trio_task()) is not None:
        return task
    if (greenlet := sys.modules.get("greenlet")) and greenlet.getcurrent().parent is not None:
        return greenlet.getcurrent()
    return caller()


class Entry:
    """An open block of a reentrant hold. The last one to exit releases the hold. That is the
    outermost block, unless a generator makes them exit out of order.

    The garbage collector may close a generator's block between any two instructions, in this thread
    or another, so a mutex cannot protect the hold's list of entries. Instead, each change is one
    atomic call, and an entry is admitted only while it is listed together with an admitted entry.
    Once the list has been empty, no entry is admitted again, which makes it safe to release.
    """

    held: Held
    #: The hold's list of entries.
    _entries: list[Entry] | None = None
    _is_admitted = False
    #: Keeps alive the callback that fires if the `with` statement exits without `__exit__`.
    _statement: object = None
    #: What this block added to `BLOCK_STACK`, so that `current_hold` finds it.
    _noted: InnerBlock | None = None

    def __init__(self, is_async: bool) -> None:
        self.is_async, self.runner = is_async, weakref.ref(innermost_runner())

    def join(self, held: Held, entries: list[Entry]) -> bool:
        """Joins the hold's open blocks. Returns False if the last one has already exited."""
        self.held, self._entries = held, entries
        entries.append(self)
        if any(it._is_admitted for it in entries.copy()):
            self._is_admitted = True
            return True
        self._remove()
        if not entries and not held._is_released:
            held._abandon()  # otherwise the new acquisition would be treated as nested
        return False

    def open(
        self, held: Held, statement: Statement | None, options: dict[str, Any], creator: Any
    ) -> None:
        if is_first := held._entries is None:
            self.held, self._is_admitted = held, True
            self._entries = held._entries = [self]
        self._statement = statement and statement(self.abandon)
        if not is_first:
            held.check()
        if self.is_async and held._interruption is None:
            held._interrupt_on_loss(caller(), creator)
        if is_first:
            held._enter(caller(), options)
        elif not (blocks := open_blocks()) or blocks[-1][1] is not held:
            self._noted = InnerBlock((weakref.ref(caller()), held, None))
            push_block(self._noted)

    def close(self, error: BaseException | None) -> Steps[None]:
        held, entries = self.held, self._entries or []
        # Checked first, because another block may release the lock as soon as this one is removed.
        is_lost = len(entries) > 1 and held.remaining() <= 0.0
        if self._remove():
            yield from held._leave_task(error) if self.is_async else held._leave(error)
        elif self.is_async and not any(it.is_async for it in entries.copy()):
            interruption, held._interruption = held._interruption, None
            if interruption is not None and interruption.end(error):
                raise Lost(f"the lock on {held.key!r} was lost") from error
        if is_lost and error is None and process_id() == held._process:
            held.check()

    def abandon(self, _statement: object = None) -> None:
        """Also runs after `close`, when there is nothing left to do."""
        if self._remove() and not self.held._is_released:
            self.held._abandon()
        self._statement = None

    def _remove(self) -> bool:
        """Returns whether this entry must release the hold. Safe to call again."""
        if (entries := self._entries) is None:
            return False
        if self._noted is not None:
            self._noted.has_ended = True
        if self._is_admitted and self in (listed := entries.copy()):
            for it in listed:  # one of them may be in the middle of `join`
                it._is_admitted = True
        with contextlib.suppress(ValueError):
            entries.remove(self)
        # Two blocks that exit at once may both find the list empty.
        return not entries and vars(self.held).setdefault("_last_entry", id(self)) == id(self)


class ReentrantBlock(Block[Held]):
    """Shares an enclosing reentrant block's hold, or acquires the lock if there is none."""

    _entry: Entry | None = None

    def __init__(self, calls: Calls, key: str, options: Any) -> None:
        super().__init__(calls.acquire, (key,), options)
        self._calls, self._key = calls, key

    def _own_hold(self, entry: Entry) -> Held | None:
        """Joins this caller's enclosing hold, if any. If that hold is lost, `Entry.open` fails. A
        forked child never matches, because it has a different transport."""
        if self._options.keys() - LockOptions.__annotations__:
            return None  # acquiring raises the TypeError
        transport, runner = self._calls.transport(), entry.runner()
        for owner, held, options in BLOCK_STACK.get():
            if options is None or held._entries is None or held._transport is not transport:
                continue
            if held.key == self._key and owner() is caller():
                is_foreign = any(it.runner() is not runner for it in held._entries.copy())
                if is_foreign or not entry.join(held, held._entries):
                    continue
                raise_if(self._options.get("cancel"))
                if not covers(options, self._options):
                    raise Nested(
                        f"cannot re-enter the lock on {self._key!r}, because the outer block holds "
                        "it in a different mode or with fewer units. Use the same `shared`, "
                        "`slots`, `stored_slots`, `units` and `sequence` in both blocks."
                    )
                return cast("Held", held)
        return None

    def __enter__(self) -> Held:
        statement, claim, entry = statement_of(self), Claim(), Entry(False)
        try:
            steps = self._begin()
            held = self._own_hold(entry) or claim.take(steps, self._options.get("cancel"))
            self._entry = entry
            entry.open(held, statement, self._options, None)
            return held
        except BaseException:
            entry.abandon()
            claim.abandon()
            raise

    @watched
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        run(self._close(error))

    async def __aenter__(self) -> Held:
        reject_cancel(self._options)
        statement, task, claim, entry = statement_of(self), need_asyncio(), Claim(), Entry(True)
        try:
            steps = self._begin()
            held = self._own_hold(entry) or await claim.take_async(steps, task)
            self._entry = entry
            entry.open(held, statement, self._options, self._creator)
            return held
        except BaseException:
            entry.abandon()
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
        return self._close(error)

    def _close(self, error: BaseException | None) -> Steps[None]:
        entry, self._entry = self._entry, None
        if entry is not None:
            yield from entry.close(error)


ReentrantBlock.__name__ = Block.__name__
