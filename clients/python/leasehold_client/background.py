"""The background thread that sends all gateway requests and renews holds.

On a caller's thread, a signal handler can raise an exception between any two instructions, for
example just after a grant was read from a socket. That never happens on this thread, so callers
only submit a `BackgroundTask` with their steps (see `steps.py`) and wait for it.
"""

from __future__ import annotations

import collections
import contextlib
import heapq
import itertools
import math
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from .errors import Cancelled, Error
from .green import hub_beside_threads
from .logs import IN_BACKGROUND, log_bug
from .steps import CLOCK_CHECK_INTERVAL, Abandoned, Cancel, Pending, Signal, Steps, Wait, raise_if
from .system import Bell, now, poll_sockets, process_id

BUSY_POLL_INTERVAL = 0.002  # seconds between polls when nothing can wake the caller
CLEANUP_TIMEOUT = 1.0  # seconds that `Cancelled` and `close` wait for background cleanup
MAX_TASKS_PER_TICK = 256  # per loop iteration, so that a backlog cannot delay renewals


class BackgroundTask(Pending):
    """Steps that run on the background thread, starting when a caller first waits for them.

    Abandoning a task raises `Abandoned` in its steps, or passes their result to `undo` if they
    have finished. A `shielded` task keeps running instead, and program exit waits for it.
    """

    _is_begun = _is_abandoned = _abandon_raised = _is_running = False
    _result: Any = None
    _error: BaseException | None = None

    def __init__(
        self,
        steps: Steps[Any],
        undo: Callable[[Any], Steps[Any]] | None = None,
        shielded: bool = False,
    ) -> None:
        self._steps, self._undo, self._shielded, self._loop = steps, undo, shielded, background()
        self._pending: Pending | None = None
        self.done = Signal()
        #: Set when an abandoned task has finished its cleanup.
        self._settled = Signal()

    @property
    def blocks_exit(self) -> bool:
        return self._shielded or self._is_abandoned

    def wake(self) -> None:
        self._loop.wake(self)

    def begin(self) -> bool:
        """Starts the task, and returns whether a background thread will run it."""
        if not self._is_begun:
            self._is_begun = True
            self.wake()
        return self._loop.start()

    def abandon(self) -> None:
        if self._loop.process != process_id():  # in a forked child, the task is the parent's
            return
        self._is_abandoned = not self._shielded
        if not self.done.is_set or (self._undo is not None and self._error is None):
            self.wake()
            with contextlib.suppress(RuntimeError):  # without a thread, the TTL cleans up
                self._loop.start()
        else:
            self._settled.is_set = True

    def _outcome(self) -> Any:
        if self._error is not None:
            raise self._error
        return self._result

    def block(self, cancel: Cancel | None) -> Any:
        try:
            self._block(Wait(math.inf, signal=self.done), cancel)
        except Cancelled:
            self.abandon()
            self._block(Wait(now() + CLEANUP_TIMEOUT, signal=self._settled), None)
            raise
        return self._outcome()

    def _block(self, wait: Wait, cancel: Cancel | None) -> None:
        has_thread, hub = self.begin(), hub_beside_threads()
        if has_thread and hub is None:
            wait.block(cancel)
        while not wait.is_ready() and now() < wait.until:
            raise_if(cancel)
            if has_thread and hub is not None:
                hub.future().wait(BUSY_POLL_INTERVAL)
            else:
                self._loop.run_once(BUSY_POLL_INTERVAL)

    async def wait(self, loop: Any) -> Any:
        has_thread = self.begin()
        while not self.done.is_set:
            if not has_thread:
                self._loop.run_once(0.0)
            await Wait(
                math.inf if has_thread else now() + BUSY_POLL_INTERVAL, signal=self.done
            ).wait(loop)
        return self._outcome()

    def poll(self, wake: Callable[[], None]) -> Any:
        self.begin()
        self.done.listeners.add(wake)
        return self._outcome() if self.done.is_set else ...

    def advance(self) -> Pending | None:
        """Runs the steps until they block. Returns what they wait for, or None when done."""
        self._is_running = True
        try:
            if not self.done.is_set or self._pending is not None:
                self._resume()
            if self._pending is None and self._is_abandoned and self._error is None:
                if (undo := self._undo) is not None:
                    self._steps, self._undo, self._abandon_raised = undo(self._result), None, True
                    self._resume()
            if self._pending is None and self._is_abandoned and not self._settled.is_set:
                self._settled.set()
            return self._pending
        finally:
            self._is_running = False

    def _resume(self) -> None:
        steps, pending, self._pending = self._steps, self._pending, None
        try:
            if self._is_abandoned and not self._abandon_raised:
                self._abandon_raised = True
                if pending is not None:
                    pending.abandon()
                pending = steps.throw(Abandoned())
            pending = pending or next(steps)
            while True:
                try:
                    result = pending.poll(self.wake)
                except Error as error:
                    pending = steps.throw(error)
                    continue
                if result is ...:
                    self._pending = pending
                    return
                pending = steps.send(result)
        except StopIteration as end:
            self._end(end.value, None)
        except (Abandoned, SystemExit, Exception) as error:
            is_unobserved = not self._is_begun or self._is_abandoned
            if is_unobserved and not isinstance(error, (Abandoned, SystemExit, Error)):
                log_bug("a background task crashed. Please report this bug in leasehold.", error)
            self._end(None, error)

    def _end(self, result: Any, error: BaseException | None) -> None:
        if not self.done.is_set:
            self._result, self._error = result, error
            self.done.set()


class Background:
    """An event loop for background tasks, which never block and so cannot delay a loss report.

    Other threads only append to `_ready`. They take no lock, because an exception from a signal
    handler could leave it locked.
    """

    def __init__(self) -> None:
        self.process = process_id()
        self._ready: collections.deque[BackgroundTask] = collections.deque()
        #: Maps each waiting task to its `_timers` entry: [due time, sequence number, task].
        self._waiting: dict[BackgroundTask, list[Any]] = {}
        self._timers: list[list[Any]] = []
        self._numbers = itertools.count()
        self._sockets: dict[BackgroundTask, Pending] = {}
        #: The tasks that program exit waits for.
        self._exit_blockers: set[BackgroundTask] = set()
        # Reentrant, because a finalizer may call the client mid-iteration and then run the loop.
        self._loop_lock = threading.RLock()
        self._loop_thread: int | None = None
        self._threads: dict[str, threading.Thread] = {}
        self._bell: Bell | None = None
        self._may_end = False
        self._stop_requests: list[Signal] = []

    def add(self, steps: Steps[Any], shielded: bool = False) -> BackgroundTask:
        """Starts steps that no caller waits for."""
        task = BackgroundTask(steps, shielded=shielded)
        task.wake()
        return task

    def wake(self, task: BackgroundTask) -> None:
        self._ready.append(task)
        if self._loop_thread != threading.get_ident():
            self._ring()

    def _ring(self) -> None:
        if self.process != process_id():  # the bell belongs to the parent
            return
        if (bell := self._bell) is not None:
            bell.ring()

    def _has_thread(self) -> bool:
        return bool(self._threads) and not sys.is_finalizing()

    def start(self) -> bool:
        """Starts the thread if needed. Returns False if the caller must run the loop itself: Python
        3.12 cannot start a thread after the main thread exits, and no version runs threads during
        finalization."""
        if self._loop_thread == threading.get_ident() or sys.is_finalizing():
            return False
        if not self._threads:
            try:
                threading.Thread(target=self._serve, name="leasehold", daemon=True).start()
            except RuntimeError:
                if threading.main_thread().is_alive():
                    raise
                return False
        return True

    def run_inline(self) -> None:
        """Runs due work on the calling thread if there is no background thread."""
        if not self._has_thread():
            for _ in range(3):  # one task may start another
                self.run_once(0.0)
            while self._sockets:
                self.run_once(0.01)

    def finish(self, seconds: float) -> bool:
        """Waits for the tasks that block exit, giving up after `seconds` without progress. Returns
        True if all finish."""
        until, fewest = now() + seconds, math.inf
        while (self._ready or self._exit_blockers) and now() < until:
            if self._has_thread():
                time.sleep(0.001)
            else:
                self.run_once(0.01)
            if not self._ready and len(self._exit_blockers) < fewest:
                until, fewest = now() + seconds, len(self._exit_blockers)
        return not self._exit_blockers

    def stop_when_idle(self) -> Steps[None]:
        """Lets the thread exit once it is idle, and joins it if it exits immediately."""
        thread, ack = self._threads.get("own"), Signal()
        if thread is not None and self._has_thread() and self._loop_thread != threading.get_ident():
            self._stop_requests.append(ack)
            self._ring()
            yield Wait(now() + CLEANUP_TIMEOUT, signal=ack)
            if thread is not self._threads.get("own"):
                thread.join(CLEANUP_TIMEOUT)

    def _serve(self) -> None:
        # The thread registers itself, because the code that starts it may be interrupted.
        own = threading.current_thread()
        while self._threads.setdefault("own", own) is own:
            if process_id() != self.process:  # under gevent, this loop survives a fork
                return
            self.run_once(CLOCK_CHECK_INTERVAL)
            if self._ready:
                continue
            acks = [self._stop_requests.pop() for _ in range(len(self._stop_requests))]
            self._may_end |= bool(acks)
            if ends := self._may_end and not self._waiting:
                self._may_end, self._bell = False, None
                self._threads.clear()
            for signal in acks:
                signal.set()
            if ends and not self._ready:
                return

    def run_once(self, longest: float) -> None:
        # During finalization the thread is gone, and may have died holding the lock.
        with contextlib.nullcontext() if sys.is_finalizing() else self._loop_lock:
            previous, self._loop_thread = self._loop_thread, threading.get_ident()
            was_on, IN_BACKGROUND.is_on = getattr(IN_BACKGROUND, "is_on", False), True
            try:
                due = self._poll(longest)
                if process_id() != self.process:
                    return
                for task in due:
                    self._advance(task)
                for _ in range(min(len(self._ready), MAX_TASKS_PER_TICK)):
                    if self._ready:
                        self._advance(self._ready[0], is_first=True)
            finally:
                self._loop_thread, IN_BACKGROUND.is_on = previous, was_on

    def _poll(self, longest: float) -> list[BackgroundTask]:
        """Waits, and returns the tasks whose socket is ready or whose timer is due."""
        if self._bell is None and self._threads:
            with contextlib.suppress(OSError):  # out of file descriptors
                self._bell = Bell(__import__("socket"))
        bell, timers = self._bell, self._timers
        sockets = list(self._sockets.items())
        waits = [(it, wait.sock.fileno(), wait) for it, wait in sockets if wait.sock is not None]
        wanted = [(fd, wait.writes) for _, fd, wait in waits if fd >= 0]
        moments = [wait.due() if fd >= 0 else 0.0 for _, fd, wait in waits]
        left = min([*moments, timers[0][0] if timers else math.inf]) - now()
        if self._ready or self._stop_requests:
            left = 0.0
        if bell is not None:
            wanted.append((bell.ends[0].fileno(), False))
        ready = poll_sockets(
            wanted,
            max(0.0, min(left, longest, CLOCK_CHECK_INTERVAL if bell else BUSY_POLL_INTERVAL)),
        )
        if bell is not None and wanted[-1][0] in ready and process_id() == self.process:
            bell.silence()
        moment = now()
        due = [it for it, fd, wait in waits if fd in ready or fd < 0 or wait.due() <= moment]
        while timers and timers[0][0] <= moment:
            due += heapq.heappop(timers)[2:]
        return due

    def _advance(self, task: BackgroundTask, is_first: bool = False) -> None:
        """Runs a task until it waits. It is added to `_exit_blockers` before it leaves `_ready`, so
        that `finish` always finds it in one of them."""
        if task.blocks_exit:
            self._exit_blockers.add(task)
        if is_first:
            self._ready.popleft()
        if task._is_running:
            self._ready.append(task)
            return
        del self._waiting.pop(task, [])[2:]
        self._sockets.pop(task, None)
        if (pending := task.advance()) is None:
            self._exit_blockers.discard(task)
            return
        entry = self._waiting[task] = [pending.due(), next(self._numbers), task]
        if pending.sock is not None:
            self._sockets[task] = pending
        elif entry[0] < math.inf:
            if len(self._timers) > 2 * len(self._waiting) + MAX_TASKS_PER_TICK:
                self._timers[:] = sorted(it for it in self._timers if it[2:])
            heapq.heappush(self._timers, entry)


BACKGROUNDS: dict[int, Background] = {}


def background() -> Background:
    process = process_id()
    return BACKGROUNDS.get(process) or BACKGROUNDS.setdefault(process, Background())
