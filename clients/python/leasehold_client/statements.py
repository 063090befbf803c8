"""Notices the end of a `with` statement whose `__exit__` did not run.

A signal handler may raise an exception, as for Ctrl-C or a soft time limit of Celery. If the signal
comes during the last operation of a block, Python raises it before the first line of `__exit__`,
where no `try` can catch it. But the statement looks up `__exit__` before it calls `__enter__`, and
keeps the result exactly until it ends. So a weak reference to that result tells of the end.
An `ExitStack` gets a second callback instead, and its own exit can be cut off in the same way.
"""

from __future__ import annotations

import contextlib
import functools
import opcode
import sys
import threading
import weakref
from collections.abc import Awaitable, Callable
from types import CodeType, FrameType
from typing import Any, TypeVar, cast

ExitMethod = TypeVar("ExitMethod", bound=Callable[..., Any])

#: The instructions that begin a statement. Other code may drop `__exit__` while its work goes on.
WITH_NAMES = ("SETUP_WITH", "BEFORE_WITH", "BEFORE_ASYNC_WITH", "LOAD_SPECIAL")
WITH_OPCODES = {opcode.opmap.get(name) for name in WITH_NAMES}
#: These may stand between a call and its statement.
FILLERS = {opcode.opmap.get(name) for name in ("CACHE", "COPY", "EXTENDED_ARG")}
STACK_CODES = (
    contextlib.ExitStack.enter_context.__code__,
    contextlib.AsyncExitStack.enter_async_context.__code__,
)
#: Takes a function for the end of a statement. The caller keeps the result while it wants the call.
Statement = Callable[[Callable[..., object]], object]
#: For each thread, the statement that is about to call `__enter__`.
ENTERING = threading.local()


class WatchedExit:
    def __init__(self, method: Callable[..., Any]) -> None:
        # A statement awaits its exit at once, so the engine need not take the release over.
        self._method, self._lazy = method, getattr(method, "lazily", None)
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
                bound = functools.partial(self._lazy or self._method, manager)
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
    statement: weakref.ref[Any] | None = vars(ENTERING).pop("statement", None)
    if statement is not None and (bound := statement()) is not None and bound.args[0] is manager:
        return lambda end: weakref.ref(statement(), end)
    frame = sys._getframe(1).f_back
    if frame is not None and (frame.f_code is STACK_CODES[0] or frame.f_code is STACK_CODES[1]):
        return functools.partial(end_with_stack, frame.f_locals["self"], frame.f_back)
    return None


def end_with_stack(stack: Any, user: FrameType | None, end: Callable[..., object]) -> object:
    """A stack that a `with` statement has left is empty, unless an exception cut off its exit.
    Other stacks, and the result of `pop_all`, may be dropped while their holds go on."""
    stack.callback(end)
    if user is None or all(user.f_locals.get(it) is not stack for it in targets_of(user.f_code)):
        return None
    fields = vars(stack)
    callbacks = fields.get("_exit_callbacks")
    return weakref.ref(stack, lambda _: fields.get("_exit_callbacks", 0) is callbacks and end())


@functools.lru_cache(maxsize=256)
def targets_of(code: CodeType) -> list[str]:
    """The variables after `as` in the `with` statements of a function."""
    import dis

    targets, is_inside = [], False
    for each in dis.get_instructions(code):
        if is_inside and each.opname.startswith("STORE_"):
            targets.append(each.argval[0] if isinstance(each.argval, tuple) else each.argval)
        is_over = each.opname.startswith("STORE_") or each.opname == "POP_TOP"
        is_inside = each.opcode in WITH_OPCODES or (is_inside and not is_over)
    return targets


def begins_statement(frame: FrameType | None) -> bool:
    """Whether a frame gives the result of its present call straight to a `with` statement."""
    if frame is None:
        return False
    code, at = frame.f_code.co_code, frame.f_lasti + 2
    while at < len(code) and code[at] in FILLERS:
        at += 2
    return at < len(code) and code[at] in WITH_OPCODES
