"""An exception of a signal handler that Python raises before the first line of `__exit__`."""

import asyncio
import contextlib
import gc
import sys

from tests.site import PATIENCE, SiteTest


class TimeLimitError(Exception):
    pass


def interrupt_at(name):
    def profile(frame, event, _):
        if event == "call" and frame.f_code.co_name == name:
            raise TimeLimitError  # this also removes the function

    sys.setprofile(profile)


class InterruptsTest(SiteTest):
    def assert_freed(self, key):
        self.assertTrue(self.second.acquire(key, wait=PATIENCE).release())

    def test_a_block_releases_its_lock_although_its_end_is_interrupted(self):
        mutex = self.first.mutex("k", ttl=3600)
        for place in ("__exit__", "run", "_finish", "release"):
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

    def test_a_block_that_was_entered_by_hand_keeps_its_lock(self):
        block = self.first.lock("by hand")
        leave, held = block.__exit__, block.__enter__()
        with self.assertRaises(RuntimeError), block:
            pass
        del block, leave
        gc.collect()
        self.assertTrue(held.release())
