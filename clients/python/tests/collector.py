"""A reentrant lock shared with a half-read generator, which is collected at any line."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import itertools
import sys
import threading
from collections.abc import Callable, Iterator
from types import FrameType
from typing import Any

from leasehold_client import Held, current_hold

from tests.site import PATIENCE, SiteTest


@contextlib.contextmanager
def at_line(count: int, act: Callable[[], object], modules: str) -> Iterator[list[str]]:
    """Calls `act` before one line of these modules. The list then contains that line."""
    lines, reached = itertools.count(), []

    def trace(frame: FrameType, event: str, _: object) -> Any:
        if event == "line" and next(lines) == count:
            reached.append(repr(frame))
            act()
        return trace if modules in frame.f_globals["__name__"] else None

    sys.settrace(trace)
    try:
        yield reached
    finally:
        sys.settrace(None)


def collect() -> None:
    gc.collect(0)  # while the collector is disabled, all new objects are in this generation


class SlowCollector(threading.Thread):
    """Pauses before one line of the finalizer."""

    def __init__(self, count: int) -> None:
        super().__init__(daemon=True)
        self.count, self.paused, self.resumed = count, threading.Event(), threading.Event()
        self.reached: list[str] = []

    def run(self) -> None:
        with at_line(self.count, self.pause, "recipes.reentrant") as self.reached:
            collect()
        self.paused.set()

    def pause(self) -> None:
        self.paused.set()
        self.resumed.wait(PATIENCE)

    def begin(self) -> None:
        self.start()
        self.paused.wait(PATIENCE)

    def finish(self) -> None:
        if self.paused.is_set():
            self.resumed.set()
            self.join()


class CollectorTest(SiteTest):
    def setUp(self) -> None:
        super().setUp()
        self.key, self.unraisable = self.id(), []
        gc.disable()
        self.addCleanup(gc.enable)
        self.addCleanup(setattr, sys, "unraisablehook", sys.unraisablehook)
        sys.unraisablehook = self.note_error

    def note_error(self, raised: Any) -> None:
        if raised.exc_type is not ResourceWarning:  # the sockets of an earlier test
            self.unraisable.append(repr(raised.exc_value))

    def lock(self, wait: float = PATIENCE) -> Any:
        return self.first.lock(self.key, reentrant=True, ttl=3600, wait=wait)

    def drop_generator(self) -> None:
        def rows() -> Iterator[None]:
            with self.lock():
                yield

        cycle: list[object] = [reader := rows()]
        cycle.append(cycle)
        next(reader)

    def assert_held(self, held: Held, place: object) -> None:
        self.assertGreater(held.remaining(), 0, place)
        self.assertTrue(self.second.is_locked(self.key), place)

    def assert_free(self, place: object) -> None:
        collect()
        held = self.second.try_acquire(self.key, wait=PATIENCE / 4)
        self.assertTrue(held and held.release(), place)
        self.assertEqual(self.unraisable, [], place)

    def collect_everywhere(self, use: Callable[[Callable[[Held], None]], object]) -> None:
        def work(held: Held) -> None:
            trace = sys.gettrace()
            sys.settrace(None)
            self.assert_held(held, reached)
            sys.settrace(trace)

        for count in itertools.count():
            self.drop_generator()
            with at_line(count, collect, "leasehold_client") as reached:
                use(work)
            self.assert_free(reached)
            if not reached:
                return self.assertGreater(count, 50)

    def test_a_block_survives_a_collection_at_any_line(self) -> None:
        def use(work: Callable[[Held], None]) -> None:
            with self.lock(wait=0) as held, self.lock(wait=0):
                work(held)

        self.collect_everywhere(use)

    def test_an_async_block_survives_a_collection_at_any_line(self) -> None:
        def use(work: Callable[[Held], None]) -> None:
            loop.run_until_complete(block(work))

        async def block(work: Callable[[Held], None]) -> None:
            trace = sys.gettrace()
            sys.settrace(None)
            drop_generator()  # the hold belongs to the task
            sys.settrace(trace)
            async with self.lock(wait=0) as held:
                work(held)

        self.addCleanup((loop := asyncio.new_event_loop()).close)
        drop_generator, self.drop_generator = self.drop_generator, int
        self.collect_everywhere(use)

    def test_another_thread_may_collect_at_any_pair_of_lines(self) -> None:
        for pause in itertools.count():
            was_paused = False
            for count in itertools.count():
                self.drop_generator()
                collector = SlowCollector(pause)
                with at_line(count, collector.begin, "recipes.reentrant") as reached:
                    with self.lock() as held:
                        collector.finish()
                        self.assert_held(held, (reached, collector.reached))
                collector.finish()
                self.assert_free((reached, collector.reached))
                was_paused |= bool(collector.reached)
                if not reached:
                    break
            if not was_paused:
                return self.assertGreater(pause, 5)

    def test_a_collected_block_is_not_the_current_hold(self) -> None:
        with self.lock(), self.first.lock("between") as between:
            self.drop_generator()
            (collector := SlowCollector(-1)).begin()
            collector.finish()
            self.assertIs(current_hold(), between)
