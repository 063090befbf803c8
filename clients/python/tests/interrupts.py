"""An exception of a signal handler, in each place where Python can raise it. Both ways."""

import asyncio
import contextlib
import gc
import itertools
import sys

from tests.site import PATIENCE, SiteTest


class TimeLimitError(Exception):
    pass


def interrupt_at(name):
    def profile(frame, event, _):
        if event == "call" and frame.f_code.co_name == name:
            raise TimeLimitError  # this also removes the function

    sys.setprofile(profile)


def interrupt_after(count, strikes):
    """Python runs handlers when a function begins or goes on, and after a function of C."""
    events = itertools.count()

    def profile(frame, event, _):
        name = frame.f_globals["__name__"]
        is_ours = name.startswith("leasehold") and not name.endswith("signals")
        counts = event in ("call", "c_return") and (is_ours or name == "contextlib")
        if counts and next(events) == count:
            strikes.append(TimeLimitError(f"{event} in {frame}"))  # this keeps the traceback
            raise strikes[-1]

    sys.setprofile(profile)


class InterruptsTest(SiteTest):
    def assert_freed(self, key):
        self.assertTrue(self.second.acquire(key, wait=PATIENCE).release())

    def interrupt_everywhere(self, call, key="k"):
        call()  # the first call connects
        # A profiler also strikes a generator that is dropped.
        self.addCleanup(setattr, sys, "unraisablehook", sys.unraisablehook)
        sys.unraisablehook = id
        for count in itertools.count():
            strikes = []
            with contextlib.suppress(TimeLimitError):
                interrupt_after(count, strikes)
                try:
                    call()
                finally:
                    sys.setprofile(None)
            if not strikes:
                return
            held = self.first.try_acquire(key, wait=PATIENCE / 4)
            self.assertTrue(held and held.release(), strikes)

    def test_no_place_of_an_exception_leaves_a_lock_behind(self):
        client, mutex = self.first, self.first.mutex("k", ttl=3600)

        def enter(block):
            with block:
                pass

        def stack():
            with contextlib.ExitStack() as stack:
                stack.enter_context(client.lock("k", ttl=3600))
                sys.setprofile(None)  # nothing protects the exit of the stack itself

        self.interrupt_everywhere(client.locked("k", ttl=3600)(int))
        self.interrupt_everywhere(lambda: enter(client.lock_all(["j", "k"], ttl=3600)))
        self.interrupt_everywhere(stack)
        self.interrupt_everywhere(lambda: enter(mutex))
        self.assertTrue(mutex.acquire(timeout=PATIENCE))
        mutex.release()

    def test_no_place_of_an_exception_leaves_a_job_behind(self):
        versions = map(str, itertools.count())

        def run():
            self.first.run_job("job", id, version=next(versions), ttl=3600, wait=PATIENCE)

        self.interrupt_everywhere(run, "job")

    def test_a_block_releases_its_lock_although_its_end_is_interrupted(self):
        mutex = self.first.mutex("k", ttl=3600)
        for place in ("__exit__", "run", "_finish", "_forget"):
            for make in (self.first.lock, self.first.acquire, lambda key, ttl: mutex):
                with self.assertRaises(TimeLimitError), make("k", ttl=3600):
                    interrupt_at(place)
                self.assert_freed("k")
            self.assertTrue(mutex.acquire(timeout=PATIENCE))
            mutex.release()

    def test_an_async_block_does_the_same(self):
        async def work():
            with contextlib.suppress(TimeLimitError):
                async with self.first.lock("async", ttl=3600):
                    interrupt_at("__aexit__")
                self.fail("it was not interrupted")

        asyncio.run(work())
        self.assert_freed("async")

    def test_a_stack_that_is_dropped_keeps_its_lock(self):
        def enter():
            with contextlib.ExitStack() as stack:
                popped = stack.enter_context(self.first.lock("popped"))
                stack.pop_all()
            return popped, contextlib.ExitStack().enter_context(self.first.lock("dropped"))

        holds = enter()
        gc.collect()
        self.assertEqual([held.release() for held in holds], [True, True])

    def test_a_block_that_was_entered_by_hand_keeps_its_lock(self):
        block = self.first.lock("by hand")
        leave, held = block.__exit__, block.__enter__()
        with self.assertRaises(RuntimeError), block:
            pass
        del block, leave
        gc.collect()
        self.assertTrue(held.release())
