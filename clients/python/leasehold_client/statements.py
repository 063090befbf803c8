"""Notices the end of a `with` statement whose `__exit__` did not run.

A signal handler may raise an exception, as for Ctrl-C or a soft time limit of Celery. If the signal
comes during the last operation of a block, Python raises it before the first line of `__exit__`,
where no `try` can catch it. But the statement looks up `__exit__` before it calls `__enter__`, and
keeps the result exactly until it ends. So a weak reference to that result tells of the end.
"""

from __future__ import annotations

import functools
import opcode
import sys
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar, cast

ExitMethod = TypeVar("ExitMethod", bound=Callable[..., Any])

#: The instructions that begin a statement. Other code may drop `__exit__` while its work goes on.
WITH_NAMES = ("SETUP_WITH", "BEFORE_WITH", "BEFORE_ASYNC_WITH", "LOAD_SPECIAL")
WITH_OPCODES = {opcode.opmap.get(name) for name in WITH_NAMES}
#: For each thread, the statement that is about to call `__enter__`.
ENTERING = threading.local()


class WatchedExit:
    def __init__(self, method: Callable[..., Any]) -> None:
        self._method, self._is_async = method, method.__name__ == "__aexit__"
        functools.update_wrapper(self, method)

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        """For mocks and tracers, which take the method from the dictionary of its class."""
        return self._method(*arguments, **options)

    def __get__(self, manager: object, owner: type | None = None) -> Any:
        frame = sys._getframe().f_back
        if manager is not None and frame is not None:
            code, at = frame.f_code.co_code, frame.f_lasti
            while code[at] == opcode.EXTENDED_ARG:
                at += 2
            if code[at] in WITH_OPCODES:
                # Python would take a bound method apart before the call.
                bound = functools.partial(self._method, manager)
                ENTERING.statement = weakref.ref(bound)
                return functools.partial(await_exit, bound) if self._is_async else bound
        return self._method.__get__(manager, owner)


async def await_exit(bound: Callable[..., Awaitable[None]], *raised: object) -> None:
    """Keeps `bound` until the exit has run. The statement drops it before."""
    await bound(*raised)


def watched(method: ExitMethod) -> ExitMethod:
    """A decorator for `__exit__` and `__aexit__`."""
    return cast("ExitMethod", WatchedExit(method))


def statement_of(manager: object) -> weakref.ref[Any] | None:
    """Refers to an object that ends with the statement. `__enter__` calls this before it waits."""
    statement: weakref.ref[Any] | None = vars(ENTERING).pop("statement", None)
    bound = None if statement is None else statement()
    return statement if bound is not None and bound.args[0] is manager else None
