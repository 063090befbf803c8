"""A lock with the methods of `threading.Lock`."""

from __future__ import annotations

import threading
from types import TracebackType
from typing import Any

from .calls import Calls
from .drivers import run
from .forks import process_id
from .holds import Held
from .statements import statement_of, watched
from .steps import now


class Mutex:
    """A key, for code that expects a `threading.Lock`. Threads may share it, any of them may
    release it, and it is not re-entrant. A forked child does not inherit its hold."""

    def __init__(self, calls: Calls, key: str, options: Any) -> None:
        self.key, self._calls, self._options = key, calls, options
        # After a loss, the store would admit a second thread, whose hold the first would release.
        self._turns: dict[int, threading.Lock] = {}
        self._holds: dict[int, Held] = {}

    @property
    def held(self) -> Held | None:
        """The present hold of this object, with its `fence` and its `check`."""
        return self._holds.get(process_id())

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        """Returns whether the lock was taken. Trouble with the store is an exception."""
        process = process_id()
        turn, begun = self._turns.setdefault(process, threading.Lock()), now()
        if not turn.acquire(blocking, timeout):
            return False
        wait = None if blocking and timeout < 0 else max(0.0, begun + timeout - now())
        try:
            held = run(self._calls.try_acquire(self.key, wait=wait, **self._options))
        except BaseException:
            turn.release()
            raise
        if held is None:
            turn.release()
            return False
        self._holds[process] = held
        return True

    def release(self) -> None:
        """Raises Lost if the lock was lost meanwhile, and RuntimeError if it was not taken."""
        self._end(None)

    def locked(self) -> bool:
        """Whether this object has the lock, or any process holds the key."""
        return self.held is not None or run(self._calls.is_locked(self.key))

    def __enter__(self) -> Held:
        statement, process = statement_of(self), process_id()
        self.acquire()
        held = self._holds[process]
        try:
            held._end_with(statement, lambda _: self._abandon(held))
        except BaseException:  # of a signal that came with the grant
            self._abandon(held)
            raise
        return held.__enter__()

    @watched
    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self._end(error)

    def _abandon(self, held: Held) -> None:
        held._abandon()
        if self.held is held:
            del self._holds[process_id()]
            self._turns[process_id()].release()

    def _end(self, error: BaseException | None) -> None:
        held = self._holds.pop(process_id(), None)
        if held is None:
            raise RuntimeError(f"the lock on {self.key!r} is not taken by this object")
        try:
            run(held._leave(error), None, True)
        finally:
            self._turns[process_id()].release()
