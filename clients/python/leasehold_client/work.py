"""Functions under a lock, and functions as jobs."""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable
from typing import Any

from .blocks import Block, refuse_cancel
from .calls import Calls
from .errors import JobFailed, JobMissed
from .holds import Turn


def run_work(calls: Calls, key: str, work: Callable[[Turn], object], options: Any) -> list[Any]:
    """Calls `work` while `retries` allows it. Returns a list with its result, if it ran here."""
    failure: Exception | None = None
    # Each period begins with no failures, and the work may fail in one period after the other.
    left = options.get("retries") or 0
    while True:
        turn = None
        try:
            with Block(calls.begin, (key,), options) as turn:
                if turn is None:
                    return []
                done = work(turn)
                if hasattr(done, "__await__"):
                    turn.release()  # nothing has run yet
                    raise TypeError(f"the work of {key!r} is async: use `async with client.job`")
                return [done]
        except Exception as error:
            failure, left = after_failure(error, turn, failure, left)


async def run_work_async(
    calls: Calls, key: str, work: Callable[[Turn], Awaitable[object]], options: Any
) -> list[Any]:
    refuse_cancel(options)
    failure: Exception | None = None
    left = options.get("retries") or 0
    while True:
        turn = None
        try:
            async with Block(calls.begin, (key,), options) as turn:
                return [] if turn is None else [await work(turn)]
        except Exception as error:
            failure, left = after_failure(error, turn, failure, left)


def after_failure(
    error: Exception, turn: Turn | None, earlier: Exception | None, left: int
) -> tuple[Exception, int]:
    """Raises unless the work is repeated."""
    if turn is None and earlier is not None and isinstance(error, (JobFailed, JobMissed)):
        raise earlier from None
    if turn is None or turn._recorded is not False or left == 0:
        raise error
    return error, left - 1


def decorator(
    key: str | Callable[..., str],
    call: Callable[[str, Callable[[], Any]], Any],
    call_async: Callable[[str, Callable[[], Any]], Awaitable[Any]],
) -> Callable[[Any], Any]:
    """Lets `call` or `call_async` carry out each call of a function, with its key."""

    def decorate(function: Any) -> Any:
        import inspect

        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError("a generator works after its call has returned: use a `with` block")

        def parts(*arguments: Any, **options: Any) -> tuple[str, Callable[[], Any]]:
            named = key(*arguments, **options) if callable(key) else key
            return named, functools.partial(function, *arguments, **options)

        def wrapped(*arguments: Any, **options: Any) -> Any:
            return call(*parts(*arguments, **options))

        async def wrapped_async(*arguments: Any, **options: Any) -> Any:
            return await call_async(*parts(*arguments, **options))

        is_async = inspect.iscoroutinefunction(function)
        return functools.wraps(function)(wrapped_async if is_async else wrapped)

    return decorate
