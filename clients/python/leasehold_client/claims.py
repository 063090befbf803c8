"""The way of a grant to the caller's code. A grant that does not arrive there is released.

A hold that has arrived stays, also if the caller drops it. So each case here needs evidence that
the grant has not arrived. asyncio has no public way to tell, and without its fields the hold stays.
"""

from __future__ import annotations

import functools
import gc
import math
import sys
import threading
import time
import weakref
from types import FrameType
from typing import Any, TypeVar

from .drivers import need_asyncio, run, run_async
from .errors import Cancelled, closed_during_wait
from .holds import Held
from .statements import begins_statement
from .steps import Cancel, Pending, Steps, call_soon
from .system import now

Taken = TypeVar("Taken", bound="Held | None")

COLLECT_AFTER = 1.0  # seconds
LINKING = 0.05  # seconds
#: When the last collection of garbage for a hold began.
COLLECTED = [-math.inf]


class Claim:
    """Answers for a grant from the beginning of a call. The outermost function of the call makes
    the claim, and abandons it after any exception."""

    held: Any = None
    has_arrived = False
    _pending = Pending()

    def take(
        self, steps: Steps[Taken], cancel: Cancel | None, awaited: Cancel | None = None
    ) -> Taken:
        self._pending = next(steps)  # the request begins only when somebody waits for it
        held: Taken = run(steps, awaited or cancel, self._pending)
        self.held = held
        if held is not None:
            held._keep()
            if cancel is not None and cancel.is_set():
                held.release()
                raise Cancelled("the wait was cancelled")
            self._refuse_after_close()
        return held

    async def take_async(self, steps: Steps[Taken], task: Any) -> Taken:
        self._pending = next(steps)
        held: Taken = await run_async(steps, task, self._pending)
        self.held = held
        if held is not None:
            held._keep()
            self._refuse_after_close()
        return held

    def _refuse_after_close(self) -> None:
        """A way cannot end a wait whose grant has arrived. `close` counts before it lists the
        holds, and this follows `_keep`. So one of them finds the hold, also between threads."""
        if self.held._way.closings != self._pending.closings:
            raise closed_during_wait()

    def abandon(self, _statement: object = None) -> None:
        if self.held is None:
            self._pending.abandon()
        else:
            self.held._abandon()

    def doubt(self, loop: Any) -> None:
        """The hold is in a future that the program may still read. It ends with that future."""
        self.held._keep_weakly()
        self.held.__class__ = kept_at_first_use(self.held.__class__)
        call_soon(loop, functools.partial(collect_later, loop, weakref.ref(self.held), now()))


@functools.cache
def kept_at_first_use(kind: Any) -> Any:
    """The class of a doubted hold. Nothing shows an `await` of a task that is done, but any use of
    the hold shows that it has arrived."""

    def get(held: Any, name: str) -> Any:
        user = str(sys._getframe(1).f_globals.get("__name__"))
        if not name.startswith("_") and not user.startswith(__name__.removesuffix(".claims")):
            held.__class__ = kind
            held._keep()
        return object.__getattribute__(held, name)

    return type(kind.__name__, (kind,), {"__getattribute__": get})


def collect_later(loop: Any, held: weakref.ref[Held], doubted: float) -> None:
    """The traceback of a failed task often keeps its siblings in a cycle, and a program that waits
    collects no garbage."""

    def collect() -> None:
        is_doubted = (alive := held()) is not None and alive._is_weak
        del alive
        if is_doubted and gc.isenabled() and COLLECTED[0] < doubted + COLLECT_AFTER / 2:
            COLLECTED[0] = now()
            gc.collect()

    loop.call_later(COLLECT_AFTER, collect)


def take_hold(steps: Steps[Taken], cancel: Cancel | None) -> Taken:
    """Takes a hold without a block. A method of the client returns the result."""
    claim = Claim()
    try:
        awaited = Awaited.of_this_thread(cancel)
        held = claim.take(steps, cancel, awaited)
        if held is not None and begins_statement(sys._getframe(1).f_back):
            held._keep_weakly()  # until its `__enter__`
        elif held is not None and awaited is not None:
            awaited.follow(claim, held)
        return held
    except BaseException:
        claim.abandon()
        raise


async def take_hold_async(steps: Steps[Taken]) -> Taken:
    """`take_hold` for asyncio."""
    claim, task = Claim(), need_asyncio()
    try:
        held = await claim.take_async(steps, task)
        if held is not None and returns_to_task(sys._getframe(1), task):
            if not getattr(task, "_callbacks", True):  # an eager task runs before `gather` has it
                await sys.modules["asyncio"].sleep(0)
            Carrier.add(task, [(claim, False)])
        return held
    except BaseException:
        claim.abandon()
        raise


def is_of_asyncio(frame: FrameType | None) -> bool:
    return frame is not None and str(frame.f_globals.get("__name__")).startswith("asyncio.")


def returns_to_task(frame: FrameType | None, task: Any) -> bool:
    """Whether the result of a frame becomes that of its task, past no code of the program."""
    root = getattr(task.get_coro(), "cr_frame", None)
    while frame is not None and frame is not root:
        frame = frame.f_back
        if not is_of_asyncio(frame):
            return False
    return frame is not None


def only_passes_on(task: Any) -> bool:
    """Whether a task that waits has no code of the program, as one for `wait_for`."""
    coroutine = task.get_coro()
    while is_of_asyncio(getattr(coroutine, "cr_frame", None)):
        coroutine = coroutine.cr_await
    return type(coroutine).__name__ == "FutureIter"


def enclosed(callback: Any, function: str, name: str) -> Any:
    """The variable `name` of a callback that this function of asyncio has made."""
    maker = str(getattr(callback, "__qualname__", "")).partition(".<locals>.")[0]
    if maker.lstrip("_") != function or not str(callback.__module__).startswith("asyncio."):
        return None
    names = callback.__code__.co_freevars
    return callback.__closure__[names.index(name)].cell_contents if name in names else None


def partial_of(callback: Any) -> str:
    """The name of a function of asyncio, if the callback is a `partial` of it."""
    function = getattr(callback, "func", None)
    is_own = getattr(function, "__module__", None) == "asyncio.tasks"
    return str(getattr(function, "__name__", "")) if is_own else ""


#: A claim, and whether its hold is in a future to which the program may refer.
Parcel = tuple[Claim, bool]


def lose_parcels(parcels: list[Parcel], loop: Any) -> None:
    for claim, is_reachable in parcels:
        if not is_reachable:
            claim.abandon()
        elif not claim.has_arrived:
            claim.doubt(loop)


class Carrier:
    """The first callback of a future that is about to get holds as its result. It follows them to
    the next future, until code of the program has them or a future fails."""

    def __init__(self, readers: list[Any], group: Any) -> None:
        self._readers, self._group = readers, group
        self._parcels: list[Parcel] = []
        # A cancelled `wait_for` may return the result before this carrier is called. So the carrier
        # of its task is made now, and is called after this one.
        task = task_of_wait_for(readers[0]) if len(readers) == 1 else None
        self._following = None if task is None else Carrier.add(task, [])

    @classmethod
    def add(cls, future: Any, parcels: list[Parcel], group: Any = None) -> Carrier:
        callbacks = list(getattr(future, "_callbacks", None) or ())
        carrier = callbacks[0][0] if callbacks else None
        if not isinstance(carrier, cls):
            readers = [it for it, _ in callbacks if partial_of(it) != "_discard_awaited_by"]
            carrier = cls(readers, group)
            for callback, _ in callbacks:
                future.remove_done_callback(callback)
            future.add_done_callback(carrier)
            for callback, context in callbacks:
                future.add_done_callback(callback, context=context)
        carrier._parcels += parcels
        return carrier

    def __call__(self, future: Any) -> None:
        parcels, self._parcels, loop = self._parcels, [], future.get_loop()
        has_failed = future.cancelled() or getattr(future, "_exception", None) is not None
        if has_failed or getattr(self._group, "_aborting", False):
            lose_parcels(parcels, loop)
        elif len(self._readers) == 1:
            (reader,) = self._readers
            if (other := enclosed(reader, "chain_future", "destination")) is not None:
                other.add_done_callback(
                    lambda it: lose_parcels(parcels, loop) if it.cancelled() else None
                )
                return
            if getattr(future, "_log_destroy_pending", True):  # `gather` clears it in its own tasks
                parcels = [(claim, True) for claim, _ in parcels]
                note_reading(future, [claim for claim, _ in parcels])
            if self._following is None:
                pass_on(parcels, reader, loop)
            else:
                self._following._parcels += parcels


def note_reading(future: Any, claims: list[Claim]) -> None:
    """Holds have arrived when the program calls `result`."""
    value = future.result()

    def result() -> Any:
        if not is_of_asyncio(sys._getframe(1)):
            for claim in claims:
                claim.has_arrived = True
                claim.held._keep()
        return value

    future.result = result


def pass_on(parcels: list[Parcel], reader: Any, loop: Any) -> None:
    """Follows holds to the callback that reads their future."""
    asyncio, owner = sys.modules["asyncio"], getattr(reader, "__self__", None)
    if (outer := enclosed(reader, "gather", "outer")) is not None:
        Carrier.add(outer, parcels)
    elif isinstance(owner, getattr(asyncio, "TaskGroup", ())):  # Python 3.11
        if getattr(owner, "_aborting", False):
            lose_parcels(parcels, loop)
        elif (end := getattr(owner, "_on_completed_fut", None)) is not None:  # its block is over
            Carrier.add(end, parcels, owner)
    elif isinstance(owner, asyncio.Task):
        if only_passes_on(owner):
            Carrier.add(owner, parcels)
        elif getattr(owner, "_must_cancel", False):
            lose_parcels(parcels, loop)


def task_of_wait_for(reader: Any) -> Any:
    """The task that only returns the result of `wait_for`, if the callback belongs to one. Before
    Python 3.12, `wait_for` has a task of its own, and always returns its result."""
    if partial_of(reader) != "_release_waiter":
        return None
    asyncio, waiter = sys.modules["asyncio"], reader.args[0]
    if waiter.done():  # it has dropped its callbacks
        tasks = asyncio.all_tasks(waiter.get_loop())
    else:
        wakers = getattr(waiter, "_callbacks", None) or ()
        tasks = [getattr(it, "__self__", None) for it, _ in wakers]
    waiting = (it for it in tasks if getattr(it, "_fut_waiter", None) is waiter)
    return next(filter(only_passes_on, waiting), None)


class Awaited:
    """The work of a thread that a task waits for, as under `asyncio.to_thread`. asyncio does not
    tell the thread that the task was cancelled. So this reads the link between the two futures."""

    def __init__(self, future: Any, cancel: Cancel | None) -> None:
        self._future, self._cancel = future, cancel

    @classmethod
    def of_this_thread(cls, cancel: Cancel | None) -> Awaited | None:
        frame: FrameType | None = sys._getframe() if "asyncio" in sys.modules else None
        while frame is not None and frame.f_globals.get("__name__") != "concurrent.futures.thread":
            frame = frame.f_back
        while frame is not None and not hasattr(frame.f_locals.get("self"), "future"):
            frame = frame.f_back
        return None if frame is None else cls(frame.f_locals["self"].future, cancel)

    def _other(self) -> Any:
        for callback in list(getattr(self._future, "_done_callbacks", ())):
            if (other := enclosed(callback, "chain_future", "destination")) is not None:
                return other
        return None

    def is_set(self) -> bool:
        is_given_up = (other := self._other()) is not None and other.cancelled()
        return is_given_up or (self._cancel is not None and self._cancel.is_set())

    def follow(self, claim: Claim, result: object) -> None:
        """Follows the hold if the work of the thread returns this result."""
        # A thread of asyncio can have its grant before the loop has linked the futures.
        until = now() + (LINKING if threading.current_thread().name.startswith("asyncio_") else 0)
        while self._other() is None and now() < until:
            time.sleep(0.0005)
        # The work may take any number of locks, so one callback has those that are still held.
        results = vars(self._future).setdefault("_leasehold_results", {})
        if not results:
            callbacks = getattr(self._future, "_done_callbacks", [])
            callbacks.insert(0, self._hand_over)  # before the callback that passes the result on
        if len(results) % 64 == 63:
            for each in [it for it in results if it.held._is_released]:
                del results[each]
        results[claim] = result

    def _hand_over(self, future: Any) -> None:
        results, other = vars(future).pop("_leasehold_results"), self._other()
        if other is None or future.exception() is not None:
            return
        for claim in [it for it, result in results.items() if result is future.result()]:
            if other.cancelled():
                claim.abandon()
            else:
                call_soon(other.get_loop(), functools.partial(Carrier.add, other, [(claim, False)]))
