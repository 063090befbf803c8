"""Integration with gevent and eventlet, so that waiting for the native engine does not block other
green threads."""

from __future__ import annotations

import collections
import sys
import threading
from collections.abc import Callable
from typing import Any, Protocol

from .system import Bell, process_id


class Hub(Protocol):
    """The event loop that runs one OS thread's green threads."""

    #: The underlying gevent or eventlet hub.
    own: Any

    def on_readable(self, fd: int, call: Callable[[], object]) -> Callable[[], object]:
        """Runs `call` in the loop whenever `fd` is readable. Returns a function to stop watching.
        """

    def future(self) -> Any:
        """Returns an object with `done`, `set_result` and `wait(seconds)`."""


#: For each process with monkey-patched `threading` locks, a function that spawns a green thread.
#: Engine threads call it, because they must not use green locks themselves.
SPAWNERS: dict[int, Callable[[Callable[[], object]], object]] = {}


class GeventHub:
    def __init__(self) -> None:
        self._gevent: Any = __import__("gevent.event")
        self.own = self._gevent.get_hub()

    def on_readable(self, fd: int, call: Callable[[], object]) -> Callable[[], object]:
        monkey = sys.modules.get("gevent.monkey")
        if monkey is not None and monkey.is_module_patched("threading"):
            SPAWNERS.setdefault(process_id(), self._spawn)
        watcher = self.own.loop.io(fd, 1, ref=False)  # this alone must not keep the loop running
        watcher.start(call)
        stop: Callable[[], object] = watcher.stop
        return stop

    def future(self) -> Any:
        return self._gevent.event.AsyncResult()

    def _spawn(self, call: Callable[[], object]) -> None:
        if (loop := self.own.loop) is not None:
            loop.run_callback_threadsafe(self._gevent.spawn, call)


class EventletFuture:
    def __init__(self) -> None:
        event = sys.modules["eventlet.event"].Event()
        self.done, self.set_result, self.wait = event.ready, event.send, event.wait


class EventletHub:
    def __init__(self) -> None:
        self._eventlet = sys.modules["eventlet"]
        self.own = self._eventlet.hubs.get_hub()

    def on_readable(self, fd: int, call: Callable[[], object]) -> Callable[[], object]:
        if self._eventlet.patcher.is_monkey_patched("thread") and process_id() not in SPAWNERS:
            SPAWNERS[process_id()] = self._spawner()
        return self._listen(fd, call)

    def future(self) -> Any:
        return EventletFuture()

    def _listen(self, fd: int, call: Callable[[], object]) -> Callable[[], object]:
        self.own.mark_as_reopened(fd)
        listener = self.own.add(self.own.READ, fd, lambda _: call(), lambda _: None, int)
        return lambda: self.own.remove(listener)

    def _spawner(self) -> Callable[[Callable[[], object]], object]:
        """Returns a spawn function for other OS threads. The hub is not thread-safe, so the
        function only queues the call and wakes the hub through a socket."""
        calls: collections.deque[Callable[[], object]] = collections.deque()
        bell, process = Bell(self._eventlet.patcher.original("socket")), process_id()

        def take() -> None:
            if process_id() != process:  # the bell belongs to the parent
                stop()
                return
            bell.silence()
            while calls:
                self._eventlet.spawn_n(calls.popleft())

        def spawn(call: Callable[[], object]) -> None:
            calls.append(call)
            bell.ring()

        stop = self._listen(bell.ends[0].fileno(), take)
        return spawn


def green_hub() -> Hub | None:
    """Returns the hub if the caller must yield to other green threads. Returns None inside the hub
    itself, where a signal handler may run but cannot switch."""
    if (gevent := sys.modules.get("gevent")) is not None:
        current, monkey = gevent.getcurrent(), sys.modules.get("gevent.monkey")
        is_patched = monkey is not None and monkey.is_module_patched("socket")
        if is_patched or isinstance(current, gevent.Greenlet):
            return None if isinstance(current, gevent.hub.Hub) else GeventHub()
    if (eventlet := sys.modules.get("eventlet")) is not None:
        has_hub = hasattr(getattr(eventlet.hubs, "_threadlocal", None), "hub")
        if has_hub or eventlet.patcher.is_monkey_patched("socket"):
            hub = EventletHub()
            return None if eventlet.getcurrent() is hub.own.greenlet else hub
    return None


def hub_beside_threads() -> Hub | None:
    """Returns the hub if waiting on a `threading` lock would block it."""
    if "gevent" not in sys.modules and "eventlet" not in sys.modules:
        return None
    return green_hub() if type(threading.Lock()).__module__ == "_thread" else None
