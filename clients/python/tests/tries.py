"""Tries that return None, and the object like `threading.Lock`. Both ways."""

import asyncio
import threading

from leasehold_client import Lost, Unavailable

from tests.site import PATIENCE, SiteTest


class TriesTest(SiteTest):
    def test_a_try_returns_none_only_for_a_lock_that_is_not_free(self):
        self.assertFalse(self.second.is_locked("tried"))
        with self.first.try_acquire("tried") as held:
            self.assertEqual((held.key, self.second.try_acquire("tried")), ("tried", None))
            self.assertIsNone(self.second.try_acquire("tried", wait=0.1))
            self.assertIsNone(asyncio.run(self.second.try_acquire_async("tried")))
            self.assertTrue(asyncio.run(self.second.is_locked_async("tried")))
        self.assertTrue(self.second.try_acquire("tried").release())
        self.gateways[1].kill()
        self.assertRaises(Unavailable, self.second.try_acquire, "tried")
        self.assertRaises(Unavailable, self.second.is_locked, "tried")

    def test_a_mutex_has_the_methods_of_a_lock_of_threading(self):
        one, other = self.first.mutex("mutex"), self.second.mutex("mutex")
        self.assertRaises(RuntimeError, one.release)
        self.assertRaises(ValueError, one.acquire, False, 1)
        with one as held:
            self.assertIs(one.held, held)
            for each in (one, other):
                self.assertTrue(each.locked())
                self.assertFalse(each.acquire(False) or each.acquire(timeout=0.1))
        self.assertFalse(other.locked())
        self.assertTrue(other.acquire(timeout=PATIENCE))
        releasing = threading.Thread(target=other.release)
        releasing.start()
        releasing.join()
        self.assertTrue(one.acquire(blocking=False))
        one.release()

    def test_a_mutex_that_was_lost_admits_no_second_thread(self):
        mutex = self.first.mutex("broken")
        mutex.acquire()
        self.second.break_lock("broken")
        self.assertFalse(mutex.acquire(False))
        self.assertRaises(Lost, mutex.release)
        with mutex:
            pass
