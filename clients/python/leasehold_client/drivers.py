"""Runs a call's steps (see `steps.py`) on the caller's thread or in its asyncio task.

If the caller is interrupted, the exception propagates immediately and the pending operation is
abandoned. The native engine or the background thread then withdraws the request or completes the
release.
"""

from __future__ import annotations

import types
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, cast

from .errors import Error, Unsupported
from .steps import Cancel, Pending, Result, Steps, running_task, started

if TYPE_CHECKING:
    from typing_extensions import ParamSpec

    Passed = ParamSpec("Passed")


def run(
    steps: Steps[Result], cancel: Cancel | None = None, pending: Pending | None = None
) -> Result:
    """Runs steps to completion. If they have already started, `pending` is what they wait for."""
    try:
        pending = pending or next(steps)
        while True:
            try:
                result = pending.block(cancel)
            except Error as error:
                pending = steps.throw(error)
            else:
                pending = steps.send(result)
    except StopIteration as end:
        outcome: Result = end.value
        return outcome
    except BaseException:
        abandon(steps, pending)
        raise


def need_asyncio() -> Any:
    """Returns the current asyncio task, which is needed to cancel a block if its lock is lost."""
    if (task := running_task()) is None:
        raise Unsupported(
            "leasehold's async methods require an asyncio task. With trio, call the blocking "
            "methods in a thread (`trio.to_thread.run_sync`), and call `held.check()` before "
            "each step."
        )
    return task


async def run_async(
    steps: Steps[Result], task: Any = None, pending: Pending | None = None
) -> Result:
    """Async version of `run`. Passing `task` saves a system call."""
    try:
        loop = (task or need_asyncio()).get_loop()
        pending = pending or next(steps)
        while True:
            try:
                result = await pending.wait(loop)
            except Error as error:
                pending = steps.throw(error)
            else:
                pending = steps.send(result)
    except StopIteration as end:
        outcome: Result = end.value
        return outcome
    except BaseException:
        abandon(steps, pending)
        raise


def abandon(steps: Steps[Any], pending: Pending | None) -> None:
    if pending is not None:
        pending.abandon()
    steps.close()  # otherwise a traceback could keep the generator alive and delay its cleanup


class EagerMethod:
    """A coroutine function whose steps start when it is called.

    `async def` cannot reliably release a hold, because asyncio never starts the coroutine of a task
    that is cancelled early. This class mimics an `async def` function, because frameworks and mocks
    check for one.
    """

    __code__ = run_async.__code__
    __defaults__ = __kwdefaults__ = None

    def __init__(self, make: Callable[..., Steps[Any]]) -> None:
        self._make = make
        for name in ("__module__", "__name__", "__qualname__", "__doc__"):
            setattr(self, name, getattr(make, name))

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return types.FunctionType

    @property
    def __signature__(self) -> Any:
        import inspect

        return inspect.signature(self._make).replace(return_annotation=inspect.Signature.empty)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return self if instance is None else types.MethodType(self, instance)

    def __call__(self, *arguments: Any, **options: Any) -> Coroutine[Any, Any, Any]:
        return run_async(started(self._make(*arguments, **options)))

    def lazily(self, *arguments: Any) -> Coroutine[Any, Any, Any]:
        """Skips the eager start, for a caller that awaits the result immediately."""
        return run_async(self._make(*arguments))


def eager(make: Callable[Passed, Steps[Result]]) -> Callable[Passed, Coroutine[Any, Any, Result]]:
    """Decorates an async method that finishes a hold, so that it starts when called."""
    return cast("Callable[Passed, Coroutine[Any, Any, Result]]", EagerMethod(make))
