"""All that depends on the internals of Python. Each part keeps a promise of a release.

Only the end of a `with` statement can release a hold, so only known interpreters are watched for
it. The other parts can at worst end a wait, or miss what they look for.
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

from .steps import Cancel

ExitMethod = TypeVar("ExitMethod", bound=Callable[..., Any])

#: Add a version when tests/interrupts.py and tests/arrivals.py pass on it.
IS_KNOWN_PYTHON = sys.implementation.name == "cpython" and sys.version_info < (3, 16)
#: The instructions that begin a statement. Other code may drop `__exit__` while its work goes on.
WITH_NAMES = ("SETUP_WITH", "BEFORE_WITH", "BEFORE_ASYNC_WITH", "LOAD_SPECIAL")
WITH_OPCODES = {opcode.opmap.get(name) for name in WITH_NAMES}
STACK_METHODS = (contextlib.ExitStack.enter_context, contextlib.AsyncExitStack.enter_async_context)
STACK_CODES = [getattr(method, "__code__", None) for method in STACK_METHODS]
#: Takes a function for the end of a statement. The caller keeps the result while it wants the call.
Statement = Callable[[Callable[..., object]], object]
#: For each thread, the statement that is about to call `__enter__`.
ENTERING = threading.local()


class WatchedExit:
    """Notices the end of a `with` statement whose `__exit__` did not run.

    A signal handler may raise an exception, as for Ctrl-C or a soft time limit of Celery. If the
    signal comes during the last operation of a block, Python raises it before the first line of
    `__exit__`, where no `try` can catch it. But the statement looks up `__exit__` before it calls
    `__enter__`, and keeps the result until it ends. A weak reference to it tells of the end.
    """

    def __init__(self, method: Callable[..., Any]) -> None:
        # A statement awaits its exit at once, so the engine need not take the release over.
        self._method, self._lazy = method, getattr(method, "lazily", None)
        functools.update_wrapper(self, method)

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        """For mocks and tracers, which take the method from the dictionary of its class."""
        return self._method(*arguments, **options)

    def __get__(self, manager: object, owner: type | None = None) -> Any:
        frame = sys._getframe().f_back if IS_KNOWN_PYTHON else None
        if manager is not None and frame is not None:
            code, at = frame.f_code.co_code, frame.f_lasti
            while code[at] == opcode.EXTENDED_ARG:
                at += 2
            if code[at] in WITH_OPCODES:
                # Python would take a bound method apart before the call.
                bound = functools.partial(MethodType(self._lazy or self._method, manager))
                ENTERING.statement = weakref.ref(bound)
                return functools.partial(await_exit, bound) if self._lazy else bound
        return self._method.__get__(manager, owner)


async def await_exit(bound: Callable[..., Awaitable[None]], *raised: object) -> None:
    """Keeps `bound` until the exit has run. The statement drops it before."""
    await bound(*raised)


def watched(method: ExitMethod) -> ExitMethod:
    """A decorator for `__exit__` and `__aexit__`."""
    return cast("ExitMethod", WatchedExit(method))


def statement_of(manager: object) -> Statement | None:
    """The statement or the stack that calls `__enter__`, which calls this before it waits."""
    if not IS_KNOWN_PYTHON:
        return None
    statement: weakref.ref[Any] | None = vars(ENTERING).pop("statement", None)
    if statement is not None and (bound := statement()) and bound.func.__self__ is manager:
        return functools.partial(watch_statement, statement)
    frame = sys._getframe(1).f_back
    if frame is not None and (frame.f_code is STACK_CODES[0] or frame.f_code is STACK_CODES[1]):
        # An exception may strike before the stack has noted the exit.
        return cast("Statement", frame.f_locals["self"].callback)
    return None


def watch_statement(statement: Callable[[], Any], end: Callable[..., object]) -> object:
    """The garbage collector clears weak references before it closes a generator, whose block may
    still have a `finally` to run. It clears all references with a callback at once. So the method
    outlives its `partial` only if the statement itself has ended."""
    method = weakref.ref(statement().func, id)
    return weakref.ref(statement(), lambda _: method() is not None and end())


def future_of_work(caller: FrameType | None) -> Any:
    """The future of a call, if a `ThreadPoolExecutor` has made the call itself."""
    while caller is not None and caller.f_globals.get("__name__") == "concurrent.futures.thread":
        if (future := getattr(caller.f_locals.get("self"), "future", None)) is not None:
            return future
        caller = caller.f_back
    return None


class ThreadCancel:
    """The `cancel` of a call that is the whole work of a thread, as under `asyncio.to_thread`.
    asyncio tries to cancel the future of that work, but a running future tells nobody of this."""

    def __init__(self, future: Any, cancel: Cancel | None) -> None:
        self._cancel, self._is_given_up = cancel, False
        with contextlib.suppress(AttributeError):
            future.cancel = self._note

    def _note(self) -> bool:
        # Other callers see that the future goes on, and may wait for its result.
        self._is_given_up |= str(sys._getframe(1).f_globals.get("__name__")).startswith("asyncio.")
        return False  # the work has begun

    def is_set(self) -> bool:
        return self._is_given_up or (self._cancel is not None and self._cancel.is_set())


def cancel_of_call(depth: int, cancel: Cancel | None) -> Cancel | None:
    """`depth` counts the frames from here to the public method."""
    future = future_of_work(sys._getframe(depth).f_back) if "asyncio" in sys.modules else None
    return cancel if future is None else ThreadCancel(future, cancel)


def waits_for(outer: Any, inner: Any) -> bool:
    """Whether a thread or task is `inner`, or awaits it: directly, by `gather`, or through other
    tasks. asyncio has no public way to tell, and without its fields the answer is no."""
    following, seen = [outer], set()
    while following:
        each = following.pop()
        if each is inner:
            return True
        if each is not None and id(each) not in seen:
            seen.add(id(each))
            following += [getattr(each, "_fut_waiter", None), *getattr(each, "_children", ())]
    return False
