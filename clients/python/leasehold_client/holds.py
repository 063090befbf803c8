"""Holds: a lock, several locks, and an office."""

from __future__ import annotations

import sys
import threading
import weakref
from collections.abc import Callable
from types import TracebackType
from typing import Any, TypeVar, cast

from .drivers import eager, need_asyncio, run, run_async
from .errors import Cancelled, Error, Invalid, Lost
from .introspection import Statement, statement_of, watched
from .logs import warn
from .outer import caller, note_block, open_blocks
from .process import this_process
from .steps import Result, Steps, call_soon, running_task, started
from .system import process_id
from .transactions.for_django import warn_of_open_transaction
from .way import Grip, Way, release_all

Hold = TypeVar("Hold", bound="Held")


class FenceAttribute:
    """Reading the fencing token is a use of the hold. Unlike a property, this can be assigned."""

    def __get__(self, held: Held | None, owner: type | None = None) -> int:
        if held is None:
            return 0
        held._note_use()
        return held._grip.fence


class Held:
    """A lock that is held. It is renewed until it is released or lost, or the program ends."""

    #: The fencing token: greater for each later holder. Send it to what the lock protects.
    fence = cast("int", FenceAttribute())
    #: In a fenced transaction, the connection or the session for the work.
    connection: Any = None

    _lost: threading.Event | None = None
    _is_released = False
    #: Whether the end of its client, or of the program, has taken the hold away.
    _is_recalled = False
    #: Whether the work may know of a loss, and so may have returned early.
    _may_have_heard = False
    #: Whether somebody has cancelled the task of its block, which may have caught this.
    _was_cancelled = False
    #: The thread or task whose block has the hold.
    _runner: weakref.ref[Any] | None = None
    #: Calls back if the `with` statement ends before the hold.
    _statement: object = None
    _is_unused = False
    _is_detached = False
    #: Whether its end is independent of a commit.
    _is_plain = True
    _idempotency_key: str | None = None
    _interruption: Interruption | None = None
    #: The open blocks of a reentrant hold. None for any other hold.
    _entries: list[Any] | None = None

    def __init__(self, way: Way, key: str, grip: Grip) -> None:
        self.key: str = key
        keeper = self._keeper = this_process()
        self._way, self._grip, self._process = way, grip, keeper.id

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.key!r}, fence {self._grip.fence}>"

    def __reduce__(self) -> str:
        raise TypeError(
            "cannot pickle a hold. Pass the token from `detach()` to the other process."
        )

    def __enter__(self: Hold) -> Hold:
        try:
            self._end_with(statement_of(self))
            self._enter(caller(), None)
            return self
        except BaseException:
            self._abandon()
            raise

    @watched
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        run(self._leave(error))

    async def __aenter__(self: Hold) -> Hold:
        statement, task = statement_of(self), need_asyncio()
        self._end_with(statement)
        if not self._is_over():
            self._interrupt_on_loss(task, None)
        self._enter(task, None)
        return self

    @watched
    @eager
    def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> Steps[None]:
        return self._leave_task(error)

    @property
    def lost(self) -> threading.Event:
        """Set when the lock is lost, before the lease runs out. If an operator broke the lock, or
        the store forgot it, others may have it up to a renewal (a third of the TTL) earlier."""
        self._may_have_heard = True
        lost: threading.Event = self._lost or vars(self).setdefault("_lost", LossEvent(self))
        if not self._is_over():
            self._grip.watch(self._lose)
        # The thread that sets it may not have run since a pause, and a forked child has none.
        if self._is_lost():
            lost.set()
        return lost

    def remaining(self) -> float:
        """The seconds until the loss, if no renewal succeeds; 0 if the lock is lost or released,
        and in a forked child."""
        self._note_use()
        if self._is_recalled:
            self._may_have_heard = True
            return 0.0
        return 0.0 if self._is_over() else self._grip.remaining()

    def check(self) -> None:
        """Raises Lost unless the lock is still held. Cheap: it asks nobody but the clock.

        In a forked child it always raises Lost, because the child learns of no loss or release.
        """
        self._note_use()
        if process_id() != self._process:
            raise Lost(f"the lock on {self.key!r} belongs to the parent process")
        if self._is_recalled:
            self._may_have_heard = True
            raise self._recall_error()
        if self._is_released:
            raise Lost(f"the lock on {self.key!r} was already released. Stop the work.")
        if self._grip.remaining() <= 0.0:
            self._lose()
            raise Lost(f"the lock on {self.key!r} was lost. Stop the work.")
        if self._interruption is not None:
            self._interruption.add(running_task())

    def release(self) -> bool:
        """Releases the lock, or gives a job back. Returns whether it was still ours.

        If an answer is lost, the deadline of the lease decides. Then the result is also True for a
        lock that an operator broke, or that the store forgot, since the last renewal.

        In a forked child this does nothing, because the lock belongs to the parent.
        """
        try:
            return run(self._release())
        except BaseException:
            self._abandon()
            raise

    @eager
    def release_async(self) -> Steps[bool]:
        """`release` for asyncio. The release begins with this call, and not with its `await`."""
        return self._release()

    def detach(self) -> str:
        """Stops the renewals of a hold that was taken with `detached=True`, and returns a secret
        token. One worker passes it to `Client.adopt` within `remaining()` seconds."""
        self.check()
        if not self._is_detached:
            raise Invalid(f"cannot detach {self.key!r}. Acquire it with `detached=True`.")
        return run(self._end_by(self._grip.detach()))

    def _is_over(self) -> bool:
        """Whether there is nothing to end: it was released, or belongs to the parent of a fork."""
        return self._is_released or process_id() != self._process

    def _is_lost(self) -> bool:
        return self._is_recalled or (self.remaining() <= 0.0 and not self._is_released)

    def _keep(self) -> None:
        """Lets the process keep the hold, whether or not the program refers to it."""
        if not self._is_over():
            self._keeper.keep(self)
            self._keeper.stop_if_ending()

    def _warn_if_dropped(self) -> None:
        if not self._is_over():
            self._is_unused = True
            self._keeper.keep(UnusedHold(self))

    def _note_use(self) -> None:
        if self._is_unused:
            self._is_unused = False
            self._keeper.holds[self._grip] = self

    def _forget(self) -> None:
        self._is_released, self._statement, self._is_unused = True, None, False
        self._keeper.holds.pop(self._grip, None)

    def _end_with(self, statement: Statement | None) -> None:
        if statement is not None and not self._is_released:
            self._statement = statement(self._abandon)
        self._note_use()

    def _end_by(self, steps: Steps[Result]) -> Steps[Result]:
        """Each end of the hold passes here, so that an exception cannot leave it half done."""
        try:
            self._forget()
            if "django.db" in sys.modules and self._is_plain and not self._is_detached:
                warn_of_open_transaction(self.key)
            return (yield from steps)
        except Error:
            raise
        except BaseException:
            self._abandon()
            raise

    def _abandon(self, _reference: object = None) -> None:
        """Releases without a wait, unless another end has begun."""
        if process_id() == self._process and not sys.is_finalizing():
            self._forget()
            started(self._grip.release())

    def _lose(self) -> None:
        if not self._is_over():
            if self._lost is not None:
                self._lost.set()
            if (interruption := self._interruption) is not None:
                call_soon(interruption.loop, interruption.interrupt)

    def _recall(self) -> None:
        """Signals the loss of a hold that is about to be released for its holder."""
        if self._is_over():
            return
        self._is_recalled = True
        self._lose()
        # A task of this loop must not take another step first.
        interruption, task = self._interruption, running_task()
        if interruption is not None and task is not None and task.get_loop() is interruption.loop:
            interruption.interrupt_unless(task)

    def _recall_error(self) -> Lost:
        return Lost(f"the lock on {self.key!r} was lost: the client or program is shutting down")

    def _enter(self, runner: Any, options: dict[str, Any] | None) -> None:
        """Begins a block. A later `close` finds the block, and an earlier one keeps it out."""
        note_block(self, runner, options)
        if self._is_recalled:
            interruption, self._runner = self._interruption, None
            if interruption is not None:
                interruption.end(None)
            self._keeper.stop_if_ending()
            raise self._recall_error()

    def _interrupt_on_loss(self, task: Any, maker: Any) -> None:
        self._interruption = Interruption(task, maker)
        self._grip.watch(self._lose)

    def _release(self) -> Steps[bool]:
        if self._is_over():
            return False
        return (yield from self._end_by(self._grip.release())) and not self._is_recalled

    def _leave(self, error: BaseException | None) -> Steps[None]:
        """Ends the hold after its block."""
        try:
            yield from self._finish(error)
        except (Error, Cancelled):
            # The end of the program may overtake the release of a daemon thread.
            self._keeper.stop_if_ending()
            raise
        except BaseException:
            self._abandon()
            raise
        finally:
            self._runner = None

    def _leave_task(self, error: BaseException | None) -> Steps[None]:
        """Ends the hold after its `async with` block."""
        interruption, self._interruption = self._interruption, None
        self._may_have_heard |= interruption is not None and interruption.has_cancelled
        is_lost = interruption is not None and interruption.end(error)
        self._was_cancelled = interruption is not None and interruption.is_cancelled_by_others()
        yield from self._leave(error)
        if is_lost:
            self._keeper.stop_if_ending()
            raise Lost(f"the lock on {self.key!r} was lost") from error

    def _finish(self, error: BaseException | None) -> Steps[None]:
        if self._is_recalled and process_id() == self._process:
            yield from self._release()
            self._keeper.stop_if_ending()
            if error is None:
                raise self._recall_error()
        elif not self._is_over():
            if not (yield from self._end_by(self._grip.release())) and error is None:
                raise Lost(f"the lock on {self.key!r} was lost before its block finished")


def current_hold() -> Held:
    """The hold of the innermost block or decorator around the code that runs."""
    if not (blocks := open_blocks()):
        raise RuntimeError("`current_hold()` must be called inside a lock's block or decorator")
    held: Held = blocks[-1][1]
    return held


class UnusedHold:
    """Stands for a hold in its process, and warns when the program drops the hold. The lock stays,
    because a program need not keep the result of `acquire` while it works."""

    def __init__(self, held: Held) -> None:
        self._way, self._grip, self._keeper = held._way, held._grip, held._keeper
        keys, process = getattr(held, "fences", (held.key,)), held._process

        def dropped(_reference: object) -> None:
            if process_id() == process and not sys.is_finalizing():
                warn(
                    "the hold on %s was dropped unused, and stays locked until the client is "
                    "closed or the program exits. Use a `with` block, or keep the hold and "
                    "release it.",
                    ", ".join(map(repr, keys)),
                )

        self._held: Callable[[], Held | None] = weakref.ref(held, dropped)

    @property
    def _runner(self) -> weakref.ref[Any] | None:
        return None if (held := self._held()) is None else held._runner

    def _recall(self) -> None:
        if (held := self._held()) is not None:
            held._recall()

    def _release(self) -> Steps[bool]:
        held, self._held = self._held(), lambda: None  # this ends the watch
        self._keeper.holds.pop(self._grip, None)
        return (yield from self._grip.release() if held is None else held._release())


class LossEvent(threading.Event):
    """`is_set` also reads the clock. A green thread sets the event, and it cannot run beside a
    green thread that computes."""

    def __init__(self, held: Held) -> None:
        super().__init__()
        self._held, self._was_seen = weakref.ref(held), False

    def is_set(self) -> bool:
        held = self._held()
        self._was_seen |= held is not None and held._is_lost()
        return self._was_seen or super().is_set()


class Interruption:
    """Cancels the task of a block at the loss. That task may have only entered the block, as under
    `wait_for`. Then the task that made the block is cancelled, and those that called `check`."""

    def __init__(self, task: Any, maker: Any) -> None:
        self.loop, self._task, self._before = task.get_loop(), task, cancels_of(task)
        self._users: weakref.WeakSet[Any] | None = None
        self._cancelled: dict[Any, int] | None = None
        self.add(maker)

    @property
    def has_cancelled(self) -> bool:
        return bool(self._cancelled)

    def is_cancelled_by_others(self) -> bool:
        return cancels_of(self._task) > self._before and running_task() is self._task

    def add(self, task: Any) -> None:
        if task is not None and task is not self._task and task.get_loop() is self.loop:
            self._users = self._users or weakref.WeakSet()
            self._users.add(task)

    def interrupt_unless(self, running: Any) -> None:
        """A task that runs can be cancelled only at its next `await`, perhaps after its block."""
        if running is not self._task and running not in (self._users or ()):
            self.interrupt()

    def interrupt(self) -> None:
        if self._cancelled is None:
            tasks = list(self._users or ()) if self._task.done() else [self._task]
            self._cancelled = {it: self._before if it is self._task else 0 for it in tasks}
            for task in tasks:
                task.cancel()

    def end(self, error: BaseException | None) -> bool:
        """Whether the loss, and nothing else, has cancelled the task that leaves the block."""
        cancelled, self._cancelled = self._cancelled, {}
        if not cancelled or (task := running_task()) not in cancelled:
            return False
        import asyncio

        if hasattr(task, "uncancel"):  # Python 3.11
            task.uncancel()
        return isinstance(error, asyncio.CancelledError) and cancels_of(task) <= cancelled[task]


def cancels_of(task: Any) -> int:
    return int(task.cancelling()) if hasattr(task, "cancelling") else 0  # Python 3.11


class HeldAll(Held):
    """Several locks. If one of them is lost, all count as lost. `key` and `fence` are those of the
    first key."""

    def __init__(self, way: Way, keys: list[str], grips: list[Grip]) -> None:
        #: The fencing token of each key.
        self.fences: dict[str, int] = {key: grips[at].fence for at, key in enumerate(keys)}
        super().__init__(way, keys[0], Grips(grips))


class Grips(Grip):
    def __init__(self, grips: list[Grip]) -> None:
        self._grips, self.fence = grips, grips[0].fence

    @property
    def key(self) -> str:
        return self._grips[0].key

    def remaining(self) -> float:
        return min(grip.remaining() for grip in self._grips)

    def watch(self, on_loss: Callable[[], object]) -> None:
        for grip in self._grips:
            grip.watch(on_loss)

    def release(self) -> Steps[bool]:
        return release_all(self._grips)

    def end(self, ok: bool, code: int | None, reason: str | None) -> Steps[None]:
        raise TypeError("a hold on several keys cannot finish a job")

    def finish(self, result: str | None) -> Steps[None]:
        raise TypeError("a hold on several keys cannot store a result")

    def proclaim(self, note: str) -> Steps[None]:
        raise TypeError("a hold on several keys cannot lead an election")

    def detach(self) -> Steps[str]:
        raise TypeError("a hold on several keys cannot be detached")


class Leader(Held):
    """The leadership of an election. `fence` is the term: a follower refuses a smaller one."""

    def proclaim(self, note: str) -> None:
        """Changes the note. Followers see it at once."""
        self.check()
        run(self._grip.proclaim(note))

    async def proclaim_async(self, note: str) -> None:
        """`proclaim` for asyncio."""
        self.check()
        await run_async(self._grip.proclaim(note))
