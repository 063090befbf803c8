"""Callers that wait for the same thing queue in the process, and the first ones ask for all."""

from __future__ import annotations

import threading

from ..steps import Pending, Result, Signal, Steps, Wait


class Queues:
    """A queue for each name, and for each event loop. So many callers have their `turn`."""

    def __init__(self, turns: int = 1) -> None:
        self._turns = turns
        # The garbage collector may end a task, and its turn, while its thread has the lock.
        self._lock = threading.RLock()
        self._running: dict[object, int] = {}
        self._waiting: dict[object, dict[Signal, None]] = {}

    def is_busy(self, name: object) -> Steps[bool]:
        return ((yield Pending()), name) in self._running

    def in_turn(self, name: object, until: float, steps: Steps[Result]) -> Steps[Result]:
        """Carries out the steps when their turn comes, or at `until`."""
        name, turn = ((yield Pending()), name), Signal()
        with self._lock:
            if self._running.get(name, 0) < self._turns:
                self._running[name] = self._running.get(name, 0) + 1
                turn.is_set = True
            else:
                self._waiting.setdefault(name, {})[turn] = None
        try:
            if not turn.is_set:
                yield Wait(until, signal=turn)
            result = yield from steps
        except GeneratorExit:  # in a forked child, another thread may have had the lock
            raise
        except BaseException:
            self._leave(name, turn)
            raise
        self._leave(name, turn)
        return result

    def _leave(self, name: object, turn: Signal) -> None:
        following = None
        with self._lock:
            waiting = self._waiting.get(name, {})
            if turn in waiting:
                del waiting[turn]
            elif waiting:
                following = next(iter(waiting))
                del waiting[following]
            elif self._running[name] > 1:
                self._running[name] -= 1
            else:
                del self._running[name]
            if not waiting:
                self._waiting.pop(name, None)
        if following is not None:
            following.set()
