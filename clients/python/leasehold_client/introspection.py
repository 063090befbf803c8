"""Everything that relies on Python internals, such as frames, opcodes and private asyncio fields.
Each part is needed for behavior that a released version guarantees.

Only the `with` statement watcher can release a hold, so it is limited to known interpreters. At
worst, the other parts abort a wait or fail to detect something.
"""

from __future__ import annotations

import contextlib
import functools
import opcode
import sys
import threading
import weakref
from collections.abc import Awaitable, Callable
from types import FrameType, MethodType
from typing import Any, TypeVar, cast

from .mistakes.options import explained
from .steps import Cancel

ExitMethod = TypeVar("ExitMethod", bound=Callable[..., Any])

#: Add a version when tests/interrupts.py and tests/arrivals.py pass on it.
IS_KNOWN_PYTHON = sys.implementation.name == "cpython" and sys.version_info < (3, 16)
#: The opcodes that start a `with` statement. Other code may drop `__exit__` while still working.
WITH_NAMES = ("SETUP_WITH", "BEFORE_WITH", "BEFORE_ASYNC_WITH", "LOAD_SPECIAL")
WITH_OPCODES = {opcode.opmap.get(name) for name in WITH_NAMES}
STACK_METHODS = (contextlib.ExitStack.enter_context, contextlib.AsyncExitStack.enter_async_context)
STACK_CODES = [getattr(method, "__code__", None) for method in STACK_METHODS]
#: Registers a callback for the statement's exit. It stays active while the caller keeps the result.
Statement = Callable[[Callable[..., object]], object]
#: For each thread, the statement that is about to call `__enter__`.
ENTERING = threading.local()


class WatchedExit:
    """Detects a `with` statement that exits without running `__exit__`.

    A signal handler may raise an exception, as for Ctrl-C or Celery's soft time limit. If the
    signal arrives during a block's last operation, Python raises before the first line of
    `__exit__`, where no `try` can catch it. However, the statement looks up `__exit__` before
    calling `__enter__` and keeps the result until it exits, so a weak reference to that result
    detects the exit.
    """

    def __init__(self, method: Callable[..., Any]) -> None:
        # `async with` awaits `__aexit__` immediately, so it does not need the eager start.
        self._method, self._lazy = method, getattr(method, "lazily", None)
        functools.update_wrapper(self, method)

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        """Supports mocks and tracers, which take the method from the class dictionary."""
        return self._method(*arguments, **options)

    def __get__(self, manager: object, owner: type | None = None) -> Any:
        frame = sys._getframe().f_back if IS_KNOWN_PYTHON else None
        if manager is not None and frame is not None:
            code, at = frame.f_code.co_code, frame.f_lasti
            while code[at] == opcode.EXTENDED_ARG:
                at += 2
            if code[at] in WITH_OPCODES:
                # Python would unpack a plain bound method before the call.
                bound = functools.partial(MethodType(self._lazy or self._method, manager))
                ENTERING.statement = weakref.ref(bound)
                return functools.partial(await_exit, bound) if self._lazy else bound
        return self._method.__get__(manager, owner)


async def await_exit(bound: Callable[..., Awaitable[None]], *raised: object) -> None:
    """Keeps `bound` alive until the exit has run, because the statement drops it earlier."""
    await bound(*raised)


def watched(method: ExitMethod) -> ExitMethod:
    """A decorator for `__exit__` and `__aexit__`."""
    return cast("ExitMethod", WatchedExit(method))


def statement_of(manager: object) -> Statement | None:
    """Returns the `with` statement or exit stack that called `__enter__`. Call before waiting."""
    if not IS_KNOWN_PYTHON:
        return None
    statement: weakref.ref[Any] | None = vars(ENTERING).pop("statement", None)
    if statement is not None and (bound := statement()) and bound.func.__self__ is manager:
        return functools.partial(watch_statement, statement)
    frame = sys._getframe(1).f_back
    if frame is not None and (frame.f_code is STACK_CODES[0] or frame.f_code is STACK_CODES[1]):
        # An exception may be raised before the stack has registered the exit.
        return cast("Statement", frame.f_locals["self"].callback)
    return None


def watch_statement(statement: Callable[[], Any], end: Callable[..., object]) -> object:
    """Calls `end` when the statement exits, but not when it is garbage collected.

    The collector clears weak references before closing a generator, whose block may still have a
    `finally` to run. It clears all references that have callbacks at once, so the method only
    outlives its `partial` if the statement itself has exited.
    """
    method = weakref.ref(statement().func, id)
    return weakref.ref(statement(), lambda _: method() is not None and end())


def future_of_work(caller: FrameType | None) -> Any:
    """Returns the call's future if a `ThreadPoolExecutor` made the call directly."""
    if caller is not None and caller.f_code in explained.__code__.co_consts:
        caller = caller.f_back
    while caller is not None and caller.f_globals.get("__name__") == "concurrent.futures.thread":
        if (future := getattr(caller.f_locals.get("self"), "future", None)) is not None:
            return future
        caller = caller.f_back
    return None


class ThreadCancel:
    """The `cancel` for a call that an executor runs directly, as under `asyncio.to_thread`. It
    intercepts asyncio's attempt to cancel the future, which a running future would ignore."""

    def __init__(self, future: Any, cancel: Cancel | None) -> None:
        self._cancel, self._is_given_up = cancel, False
        with contextlib.suppress(AttributeError):
            future.cancel = self._note

    def _note(self) -> bool:
        # Callers other than asyncio see that the future is still running, and may wait for it.
        self._is_given_up |= str(sys._getframe(1).f_globals.get("__name__")).startswith("asyncio.")
        return False  # the work has already started

    def is_set(self) -> bool:
        return self._is_given_up or (self._cancel is not None and self._cancel.is_set())


def cancel_of_call(depth: int, cancel: Cancel | None) -> Cancel | None:
    """Extends `cancel` with a `ThreadCancel` if an executor made the call. `depth` is how many
    frames up the public method is."""
    future = future_of_work(sys._getframe(depth).f_back) if "asyncio" in sys.modules else None
    return cancel if future is None else ThreadCancel(future, cancel)


def waits_for(outer: Any, inner: Any) -> bool:
    """Whether `outer` is `inner` or awaits it, directly or through `gather` or other tasks. This
    reads private asyncio fields, and returns False if they are missing."""
    following, seen = [outer], set()
    while following:
        each = following.pop()
        if each is inner:
            return True
        if each is not None and id(each) not in seen:
            seen.add(id(each))
            following += [getattr(each, "_fut_waiter", None), *getattr(each, "_children", ())]
    return False
