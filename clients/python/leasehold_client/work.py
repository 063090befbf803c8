"""Runs functions under a lock or as jobs, and detects lazy results, such as generators, whose work
would only run after the release."""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine, Generator
from types import CoroutineType, MemberDescriptorType, SimpleNamespace
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, overload

from .blocks import Block, reject_cancel
from .calls import Calls
from .errors import JobFailed, JobMissed
from .jobs.turns import Turn
from .logs import warn_once
from .mistakes.keys import warn_of_template

if TYPE_CHECKING:
    from typing_extensions import ParamSpec

    Given = ParamSpec("Given")
    Done = TypeVar("Done")

    class JobDecorator(Protocol):
        """Preserves a function's signature, adding None as the result of a skipped job."""

        @overload
        def __call__(
            self, work: Callable[Given, Coroutine[Any, Any, Done]], /
        ) -> Callable[Given, Coroutine[Any, Any, Done | None]]: ...
        @overload
        def __call__(self, work: Callable[Given, Done], /) -> Callable[Given, Done | None]: ...


#: Types that do their work when consumed, not when created.
LAZY = (Generator, AsyncGenerator, map, filter, contextlib._GeneratorContextManagerBase)
CONTAINERS: tuple[type, ...] = (dict, list, tuple, set, frozenset, deque, type({}.values()))
MAX_PARTS = 1000
NO_KEY = (
    "a decorator was used without a key, so the function never runs. Pass a key, as in "
    '@client.locked("key").'
)


def unfinished_parts(result: object) -> list[object]:
    """Finds items in nested containers whose work may not have run yet. It goes by their classes,
    because any attribute access could evaluate a lazy proxy."""
    parts: list[Any] = [result]
    try:
        for part in parts:
            if issubclass(type(part), CONTAINERS):
                items = dict.values(part) if isinstance(part, dict) else part
                parts += itertools.islice(items, MAX_PARTS - len(parts))
            elif type(part) is SimpleNamespace or hasattr(type(part), "__dataclass_fields__"):
                parts += itertools.islice(stored_fields(part), MAX_PARTS - len(parts))
        return [it for it in parts if type(it) not in (str, int, dict, list) and is_unfinished(it)]
    except Exception:  # an application's `__iter__` or `done` must not fail finished work
        return []


def stored_fields(part: Any) -> Generator[object, None, None]:
    """Yields field values without reading properties or ORM attributes, which might run a query."""
    stored = getattr(part, "__dict__", {})
    for name in getattr(type(part), "__dataclass_fields__", stored):
        is_slot = type(vars(type(part)).get(name)) is MemberDescriptorType
        yield getattr(part, name, None) if is_slot else stored.get(name)


def is_unfinished(part: Any) -> bool:
    if (kind := type(part)) is CoroutineType:
        import inspect

        return inspect.getcoroutinestate(part) == inspect.CORO_CREATED
    if hasattr(kind, "add_done_callback") and hasattr(kind, "done"):
        return not part.done()
    is_statement = getattr(kind, "is_dml", None) is True or kind.__name__ == "TextClause"
    return is_statement or issubclass(kind, LAZY)  # a SQLAlchemy statement that may write


def lazy_result_error(key: str, done: object, was_awaited: bool) -> TypeError | None:
    """Returns an error if the result's work has not run yet, or else None."""
    if isinstance(done, Coroutine) or (not was_awaited and hasattr(done, "__await__")):
        advice = "Use `async def` or `async with`, and await it inside the work."
    elif isinstance(done, LAZY):
        advice = "Take the lock in a `with` block inside the generator, or return a list."
    else:
        # An error would make the caller repeat work that may already have had its effect.
        if parts := unfinished_parts(done):
            message = "the result for %r contains a %s, which may run after the lock is released. "
            warn_once(message + "Finish it inside the work.", key, type(parts[0]).__name__)
        return None
    return TypeError(
        f"the work for {key!r} returned a {type(done).__name__}, which would run after the lock is "
        f"released. {advice}"
    )


def require_finished(key: str, done: Any, was_awaited: bool = False) -> Any:
    """Returns the work's result, or raises TypeError if it would run after the release."""
    if (lazy_error := lazy_result_error(key, done, was_awaited)) is not None:
        raise lazy_error
    return done


def run_work(calls: Calls, key: str, work: Callable[[Turn], object], options: Any) -> list[Any]:
    """Calls `work`, with retries. Returns `[result]` if it ran here, and otherwise `[]`."""
    failure: Exception | None = None
    # Count retries here too, because each new period resets the store's failure count.
    left = options.get("retries") or 0
    while True:
        turn = None
        try:
            with Block(calls.begin, (key,), options) as turn:
                if turn is None:
                    return []
                done = work(turn)
                if (lazy_error := lazy_result_error(key, done, False)) is not None:
                    turn.release()  # nothing has run yet
                    raise lazy_error
                return [done]
        except Exception as error:
            failure, left = after_failure(error, turn, failure, left)


async def run_work_async(
    calls: Calls, key: str, work: Callable[[Turn], Awaitable[object]], options: Any
) -> list[Any]:
    reject_cancel(options)
    failure: Exception | None = None
    left = options.get("retries") or 0
    while True:
        turn = None
        try:
            async with Block(calls.begin, (key,), options) as turn:
                if turn is None:
                    return []
                begun = work(turn)
                done = begun if isinstance(begun, LAZY) else await begun
                if (lazy_error := lazy_result_error(key, done, True)) is not None:
                    await turn.release_async()
                    raise lazy_error
                return [done]
        except Exception as error:
            failure, left = after_failure(error, turn, failure, left)


def for_migration(version: str, options: Any) -> dict[str, Any]:
    """Builds the `begin` options for `migrate`."""
    return {"wait": None, **options, "version": version, "migration": True}


def after_failure(
    error: Exception, turn: Turn | None, earlier: Exception | None, left: int
) -> tuple[Exception, int]:
    """Raises unless the work should be retried. Returns the error and the retries left."""
    if turn is None and earlier is not None and isinstance(error, (JobFailed, JobMissed)):
        raise earlier from None
    if turn is None or turn._recorded is not False or left == 0:
        raise error
    return error, left - 1


def decorator(
    key: str | Callable[..., str],
    call: Callable[[str, functools.partial[Any]], Any],
    call_async: Callable[[str, functools.partial[Any]], Awaitable[Any]],
) -> Callable[[Any], Any]:
    """Builds a decorator that routes each call, with its key, through `call` or `call_async`."""

    def decorate(function: Any = ...) -> Any:
        import inspect

        if function is ...:
            raise TypeError(NO_KEY)
        if callable(key) and not callable(function):
            warn_once(NO_KEY)
        elif isinstance(key, str):
            warn_of_template(key, function)
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(
                "cannot decorate a generator, because it runs after the call returns. Use a "
                "`with` block inside it."
            )

        def parts(*arguments: Any, **options: Any) -> tuple[str, functools.partial[Any]]:
            named = key(*arguments, **options) if callable(key) else key
            return named, functools.partial(function, *arguments, **options)

        def wrapped(*arguments: Any, **options: Any) -> Any:
            return call(*parts(*arguments, **options))

        async def wrapped_async(*arguments: Any, **options: Any) -> Any:
            return await call_async(*parts(*arguments, **options))

        is_async = inspect.iscoroutinefunction(function)
        return functools.wraps(function)(wrapped_async if is_async else wrapped)

    return decorate
