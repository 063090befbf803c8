"""The methods of the client for transactions, idempotency keys, pools, partitions and freezes."""

from __future__ import annotations

import contextlib
import functools
import threading
from collections.abc import Awaitable, Callable, Iterable
from types import FunctionType, MethodType
from typing import TYPE_CHECKING, Any, TypeVar, cast

from ..blocks import Block, refuse_cancel
from ..calls import Calls
from ..claims import take_hold, take_hold_async
from ..drivers import run, run_async
from ..errors import Cancelled
from ..generated.options import PoolOptions
from ..holds import Held
from ..shapes import Party
from ..transactions.block import IdempotentTransaction, TransactionBlock
from ..wishes import DEFAULT_TTL, IdempotencyOptions, TransactionOptions
from ..work import decorator, finished
from .idempotency import begin_processing
from .partitions import Partition, PartitionWorker

if TYPE_CHECKING:
    from typing_extensions import Unpack

Function = TypeVar("Function", bound=Callable[..., Any])
Value = TypeVar("Value")


class Recipes:
    """A part of `Client`."""

    _calls: Calls

    def transaction(
        self, keys: str | Iterable[str], connection: Any, **options: Unpack[TransactionOptions]
    ) -> TransactionBlock:
        """A `with` block that locks one or several keys, begins a transaction, and lets the
        database check the fencing tokens. Its end commits and then releases. An exception rolls
        back. The options are those of `acquire`.

        `connection` belongs to Django, SQLAlchemy or a driver of DB-API, and has no open
        transaction. After Stale and Conflict, nothing is written. After CommitUnknown, the work may
        have taken effect.
        """
        return TransactionBlock(self._calls, keys, connection, options)

    def idempotent(
        self,
        key: str | Callable[..., str],
        *,
        payload: Callable[..., object] | None = None,
        connection: Any = None,
        keys: str | Iterable[str] | Callable[..., str | Iterable[str]] = (),
        **options: Unpack[IdempotencyOptions],
    ) -> Callable[[Function], Function]:
        """A decorator: each call is one of `run_idempotent`. `key` and `payload` are functions of
        the same arguments, and `connection` and `keys` may be such functions. The function gets its
        hold from `current_hold()`."""
        if payload is not None and not callable(payload):
            raise TypeError(
                "`payload` must be a function that takes the same arguments as the work"
            )
        named = keys if callable(keys) or isinstance(keys, str) else list(keys)
        # A sessionmaker and a connection of sqlite3 are callable, too.
        is_function = isinstance(connection, (FunctionType, MethodType, functools.partial))

        def call_by(method: Any, key: str, work: functools.partial[Any]) -> Any:
            def ask(function: Any) -> Any:
                return function(*work.args, **work.keywords)

            given = {"payload": None if payload is None else ask(payload)}
            if connection is not None or named:
                given["connection"] = ask(connection) if is_function else connection
                given["keys"] = ask(named) if callable(named) else named
                if given["connection"] is None:
                    raise TypeError(f"the transaction for {key!r} needs a `connection`, not None")
            return method(key, lambda _: work(), **given, **options)

        call = functools.partial(call_by, self.run_idempotent)
        return decorator(key, call, functools.partial(call_by, self.run_idempotent_async))

    def run_idempotent(
        self,
        key: str,
        work: Callable[[Held], Value],
        *,
        payload: object = None,
        connection: Any = None,
        keys: str | Iterable[str] = (),
        **options: Unpack[IdempotencyOptions],
    ) -> Value:
        """Calls `work(held)` unless it is done for this id, and returns its value or the stored
        one. Work that returns is done, and an exception of `work` frees the id.

        payload  bytes, a text, or a value for JSON. Another payload raises PayloadMismatch
        keep     seconds for which the id is remembered. Default: a day
        wait     seconds to wait for the work of another caller, before InProgress is raised.
                 Default: for ever, also through trouble
        serializer  has `dumps` and `loads`, for results of other than the usual types
        on_replay   is called with the id if the work was done before
        connection  lets the id commit with the work, as in `transaction`. The work finds it in
                    `held.connection`
        keys        further locks, whose fencing tokens this transaction checks
        The others are those of `acquire`.

        Raises Lost if the work may not be recorded. Raises NoResult, also for later callers, if the
        work is done but its value is too large or cannot be encoded.
        """
        if connection is not None or keys:
            fenced = IdempotentTransaction(self._calls, key, payload, connection, keys, options)
            with fenced as locks:
                if fenced.is_due:
                    fenced.record(finished(key, work(locks)))
            return cast("Value", fenced.result())
        stored: list[Value] = []
        with Block(begin_processing, (self._calls, key, payload, stored.append), options) as held:
            if held is None:
                return stored[0]
            held._returned = (value := finished(key, work(held)),)
        return cast("Value", value)

    async def run_idempotent_async(
        self,
        key: str,
        work: Callable[[Held], Awaitable[Value]],
        *,
        payload: object = None,
        connection: Any = None,
        keys: str | Iterable[str] = (),
        **options: Unpack[IdempotencyOptions],
    ) -> Value:
        """`run_idempotent` for asyncio. Work that has returned is recorded, also if the task is
        cancelled then."""
        if connection is not None or keys:
            fenced = IdempotentTransaction(self._calls, key, payload, connection, keys, options)
            async with fenced as locks:
                if fenced.is_due:
                    fenced.record(finished(key, await work(locks), True))
            return cast("Value", fenced.result())
        stored: list[Value] = []
        block = Block(begin_processing, (self._calls, key, payload, stored.append), options)
        async with block as held:
            if held is None:
                return stored[0]
            held._returned = (value := finished(key, await work(held), True),)
        return cast("Value", value)

    def lock_any(self, keys: Iterable[str], **options: Unpack[PoolOptions]) -> Block[Held]:
        """Holds one member of a pool for a `with` block, as `acquire_any` takes it."""
        return Block(self._calls.acquire_any, (keys,), options)

    def acquire_any(self, keys: Iterable[str], **options: Unpack[PoolOptions]) -> Held:
        """Takes the first of these locks that is free. `held.key` names it. The options mean the
        same as in `acquire`."""
        return take_hold(self._calls.acquire_any(keys, **options), options.get("cancel"))

    async def acquire_any_async(self, keys: Iterable[str], **options: Unpack[PoolOptions]) -> Held:
        """`acquire_any` for asyncio."""
        refuse_cancel(options)
        return await take_hold_async(self._calls.acquire_any(keys, **options))

    def run_partitions(
        self,
        group: str,
        partitions: int | Iterable[str],
        work: Callable[[Partition], object],
        *,
        ttl: float = DEFAULT_TTL,
        owner: str | None = None,
        cancel: threading.Event | None = None,
    ) -> None:
        """Joins the group as one worker, and calls `work(partition)` in a thread for each partition
        that it gains. `partitions` is their number or their names. The work goes on until
        `partition.revoked` is set. Work that ends earlier gives its partition up.

        `cancel` or an exception, such as that of Ctrl-C, stops the worker: it leaves the group,
        revokes its partitions, and waits for their work. After `cancel`, the call returns.
        """
        check_work(work)
        worker = PartitionWorker(self._calls, group, partitions, ttl, owner)
        try:
            with contextlib.suppress(Cancelled):
                run(worker.keep_share(lambda it: it._run_in_thread(work)), cancel)
        finally:
            run(worker.leave())

    async def run_partitions_async(
        self,
        group: str,
        partitions: int | Iterable[str],
        work: Callable[[Partition], Awaitable[object]],
        *,
        ttl: float = DEFAULT_TTL,
        owner: str | None = None,
    ) -> None:
        """`run_partitions` for asyncio, with a task for each partition, which a loss cancels. To
        stop the worker, cancel its task and await it."""
        check_work(work)
        worker = PartitionWorker(self._calls, group, partitions, ttl, owner)
        try:
            await run_async(worker.keep_share(lambda it: it._run_in_task(work)))
        finally:
            await run_async(worker.leave())

    def freeze(self, key: str, reason: str, *, duration: float | None = None) -> list[Party]:
        """Keeps new holders from the key for `duration` seconds, by default for 366 days. Waiters
        see the `reason`. Returns the present holders, which go on."""
        return cast("list[Party]", run(self._calls.freeze(key, reason, duration)))

    async def freeze_async(
        self, key: str, reason: str, *, duration: float | None = None
    ) -> list[Party]:
        """`freeze` for asyncio."""
        return cast("list[Party]", await run_async(self._calls.freeze(key, reason, duration)))

    def unfreeze(self, key: str) -> bool:
        """Ends a freeze. Returns whether the key was frozen."""
        return run(self._calls.about(key).unfreeze(key))

    async def unfreeze_async(self, key: str) -> bool:
        """`unfreeze` for asyncio."""
        return await run_async(self._calls.about(key).unfreeze(key))


def check_work(work: object) -> None:
    if not callable(work):
        raise TypeError(f"`work` must be a function, not {type(work).__name__}")
