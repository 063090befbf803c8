"""The worker behind `run_partitions`, which spreads partitions (one lock each) over a group of
workers. It repeatedly reports what it owns, and receives a plan of what to acquire and release."""

from __future__ import annotations

import contextlib
import math
import os
import threading
from collections.abc import Awaitable, Callable, Iterable, Iterator
from typing import Any

from ..calls import Calls
from ..drivers import need_asyncio, run_async
from ..errors import Error, Lost, Unavailable
from ..holds import Held, LossEvent
from ..logs import log_bug, warn
from ..steps import Backoff, Pending, Signal, Steps, Wait
from ..system import now
from ..wishes import Duration, Fields, check_call
from ..work import require_finished, require_finished_async


class Partition(Held):
    """A partition that this worker owns. Its lock is released when its work returns."""

    def __init__(self, held: Held, name: str) -> None:
        super().__init__(held._transport, held.key, held._handle)
        #: The partition's name, without the group prefix.
        self.name = name
        #: Set when the work must stop. If `lost` is also set, stop immediately. Otherwise the
        #: partition is being handed over, and the work may finish up first.
        self.revoked: threading.Event = LossEvent(self)
        self._revocation, self._ended = Signal(), Signal()
        #: Taken by whichever comes first: the work starting, or the worker stopping.
        self._ticket = threading.Lock()
        self._task: object = None

    async def revoked_async(self) -> None:
        """Waits until `revoked` is set."""
        own = Signal()  # a cancelled wait must not leak a listener
        self._revocation.listeners.add(own.set)
        try:
            if not self._revocation.is_set:
                await run_async(waiting_for(own))
        finally:
            self._revocation.listeners.discard(own.set)

    def _revoke(self) -> None:
        self.revoked.set()
        self._revocation.set()

    def _lose(self) -> None:
        super()._lose()
        self._revoke()

    @contextlib.contextmanager
    def _reporting(self) -> Iterator[None]:
        try:
            yield
        except Lost as error:
            warn("the work for partition %r stopped: %s", self.key, error)
        except Exception as error:
            log_bug(f"the work for partition {self.key!r} failed and will restart", error)
        finally:
            self._revoke()
            self._ended.set()

    def _run_in_thread(self, work: Callable[[Partition], object]) -> None:
        def serve() -> None:
            if self._ticket.acquire(blocking=False):
                with self._reporting(), self:
                    require_finished(self.key, work(self))

        threading.Thread(target=serve, name=f"leasehold-partition-{self.name}").start()

    def _run_in_task(self, work: Callable[[Partition], Awaitable[object]]) -> None:
        async def serve() -> None:
            if self._ticket.acquire(blocking=False):
                with self._reporting():
                    async with self:
                        await require_finished_async(self.key, await work(self))

        self._task = need_asyncio().get_loop().create_task(serve())


def waiting_for(signal: Signal) -> Steps[None]:
    yield Wait(math.inf, signal=signal)


class PartitionWorker:
    def __init__(
        self, calls: Calls, group: str, names: int | Iterable[str], ttl: Duration, owner: str | None
    ) -> None:
        check_call(group)
        if isinstance(names, str):
            raise TypeError("`partitions` must be a count or a list of names, not a string")
        self._calls, self._group = calls, group
        self._request: Fields = {"count": names} if isinstance(names, int) else {"names": [*names]}
        self._terms: dict[str, Any] = {"ttl": ttl, "owner": owner}
        self._request.update(member=os.urandom(16).hex(), state="")
        #: The membership hold on the group's key, and briefly also its replacement.
        self._joined: list[Held] = []
        self._running: list[Partition] = []
        self._transport = calls.transport()
        self._close_count = self._transport.close_count

    def keep_share(self, start: Callable[[Partition], None]) -> Steps[None]:
        """Rebalances until an exception is raised. The caller must then run `leave`."""
        backoff: Backoff | None = None
        while True:
            try:
                delay, backoff = (yield from self._rebalance(start)), None
            except Error as error:
                self._raise_if_closed()
                if not isinstance(error, (Unavailable, Lost)) and error.status != 429:
                    raise
                if backoff is None:
                    warn("failed to rebalance the group %r, retrying: %s", self._group, error)
                backoff = backoff or Backoff(2.0)
                delay = backoff.next()
            yield Wait(now() + delay)

    def _raise_if_closed(self) -> None:
        if self._transport.close_count != self._close_count:
            message = f"the worker left the group {self._group!r} because its client was closed"
            raise Lost(message) from None
        for joined in self._joined:
            if joined._is_recalled:
                raise joined._recall_error()

    def _rebalance(self, start: Callable[[Partition], None]) -> Steps[float]:
        """Applies one plan, and returns the seconds until the next rebalance."""
        self._raise_if_closed()
        self._running = [it for it in self._running if not it._ended.is_set]
        owned = {it.name: it for it in self._running if not it.revoked.is_set()}
        stopping = [it.name for it in self._running if it.name not in owned]
        joined = any(it.remaining() > 0.0 for it in self._joined)
        request = {**self._request, "owned": [*owned], "stopping": stopping, "joined": joined}
        plan = yield from self._calls.transport().rebalance(self._group, request)
        self._request["state"] = plan["state"]
        for name in owned.keys() & plan["release"]:
            owned[name]._revoke()
        for warning in plan["warnings"]:
            warn("%s", warning)
        wanted = plan["wanted"]
        for name in plan["acquire"]:
            if wanted > 0 and (held := (yield from self._try(f"{self._group}/{name}"))) is not None:
                self._running.append(partition := Partition(held, name))
                partition._keep()
                partition._handle.watch(partition._lose)
                # An interrupt abandons whatever was yielded last. Yield a no-op, or that would be
                # the acquire above, and abandoning it would release the lock under running work.
                yield Pending()
                self._raise_if_closed()
                start(partition)
                wanted -= 1
        if plan.get("join"):
            held = yield from self._try(self._group, shared=True, note=plan["join"])
            if held is not None:
                self._joined.append(held)
                held._keep()
            while self._joined and self._joined[0] is not held:
                yield from self._joined[0]._release()
                del self._joined[0]
        return float(plan["again_ms"] / 1000)

    def _try(self, key: str, **options: Any) -> Steps[Held | None]:
        self._raise_if_closed()
        return self._calls.try_acquire(key, **options, **self._terms)

    def leave(self) -> Steps[None]:
        """Leaves the group and waits for the work. If interrupted, each work function still
        releases its own partition."""
        for partition in self._running:
            partition._revoke()
        unbegun = [it for it in self._running if it._ticket.acquire(blocking=False)]
        unused = [*self._joined, *unbegun]
        for held in unused:
            held._abandon()
        for held in unused:
            yield from held._handle.release()
        for partition in self._running:
            if partition not in unbegun:
                yield from waiting_for(partition._ended)
