"""In-process queues that limit how many callers contact a gateway at once, for example per key."""

from __future__ import annotations

from ..steps import Result, Signal, Steps, Wait


class Queues:
    """Named queues that each admit `turns` callers at a time. For the background thread only."""

    def __init__(self, turns: int = 1) -> None:
        self._turns = turns
        self._running: dict[object, int] = {}
        self._waiting: dict[object, dict[Signal, None]] = {}

    def is_busy(self, name: object) -> bool:
        return name in self._running

    def run_queued(self, name: object, until: float, steps: Steps[Result]) -> Steps[Result]:
        """Runs the steps when they are admitted, or at `until` at the latest."""
        turn = Signal()
        if self._running.get(name, 0) < self._turns:
            self._running[name] = self._running.get(name, 0) + 1
            turn.is_set = True
        else:
            self._waiting.setdefault(name, {})[turn] = None
        try:
            if not turn.is_set:
                yield Wait(until, signal=turn)
            return (yield from steps)
        finally:
            self._leave(name, turn)

    def _leave(self, name: object, turn: Signal) -> None:
        waiting = self._waiting.get(name, {})
        if turn in waiting:
            del waiting[turn]
        elif waiting:
            following = next(iter(waiting))
            del waiting[following]
            following.set()
        elif self._running[name] > 1:
            self._running[name] -= 1
        else:
            del self._running[name]
        if not waiting:
            self._waiting.pop(name, None)
