"""Locks that are taken, waited for and released."""

import decimal
import os
import sys
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from leasehold_client import Invalid, JobFailed, Lost, NotAcquired
from tests.site import PATIENCE, SiteTest, gateway_only, until

warnings.filterwarnings("ignore", ".*use of fork")


class LocksTest(SiteTest):
    def test_one_holds_at_a_time_and_fences_grow(self):
        fences, inside = [], []

        def work(client):
            for _ in range(5):
                with client.lock("jobs/42", note="a test") as held:
                    inside.append(held)
                    self.assertEqual(len(inside), 1)
                    fences.append(held.fence)
                    inside.remove(held)

        clients = [self.first, self.second, self.both] * 2
        threads = [threading.Thread(target=work, args=(client,)) for client in clients]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(PATIENCE)
        self.assertEqual(len(fences), 30)
        self.assertEqual(fences, sorted(set(fences)))

    def test_an_exception_of_the_block_comes_out_and_releases(self):
        with self.assertRaises(ZeroDivisionError), self.first.lock("k") as held:
            1 / 0
        with self.assertRaises(Lost):
            held.check()
        self.second.acquire("k", wait=0).release()

    def test_a_block_ends_what_was_acquired_before_it(self):
        with self.first.acquire("k") as held:
            held.check()
        self.second.acquire("k", wait=0).release()
        with self.first.begin("job", version="1"):
            pass
        self.assertIsNone(self.second.begin("job", version="1"))

    def test_threads_with_the_same_block_do_not_end_each_others_holds(self):
        block = self.first.lock("pool", slots=2)
        with block as held:
            with self.assertRaises(RuntimeError), block:
                self.fail("the first to leave would release the hold of the other")
            held.check()

    def test_what_a_block_ended_itself_is_not_ended_again(self):
        with self.first.begin("doc", version="9") as turn:
            turn.fail(3)
        with self.assertRaises(JobFailed) as caught:
            self.second.begin("doc", version="9")
        self.assertEqual(caught.exception.answer["run"]["code"], 3)
        with self.first.lock("k") as held:
            self.assertTrue(held.release())

    def test_an_error_does_not_show_the_span_of_the_holder(self):
        held = self.first.lock("k", owner="web-1", note="traceparent=00-1-2-01")
        with held, self.assertRaisesRegex(NotAcquired, "web-1 holds it$"):
            self.second.acquire("k", wait=0)

    def test_the_owner_is_the_process_and_not_a_thread_that_ended(self):
        with ThreadPoolExecutor() as pool:
            held = pool.submit(self.first.acquire, "k").result()
        with held, self.assertRaisesRegex(NotAcquired, f":{os.getpid()} holds it$"):
            self.second.acquire("k", wait=0)

    def test_a_forked_child_leaves_the_lock_to_its_parent(self):
        child = None
        try:
            with self.first.lock("k"):
                child = os.fork()
                if child == 0:
                    sys.exit()  # this ends the block in the child
                os.waitpid(child, 0)
                with self.assertRaises(NotAcquired):
                    self.second.acquire("k", wait=0)
        finally:
            if child == 0:
                os._exit(0)

    def test_a_forked_child_does_not_hold_the_lock_of_its_parent(self):
        with self.first.lock("k") as held:
            child = os.fork()
            if child == 0:
                try:
                    held.check()
                except Lost:
                    os._exit(7 if held.lost.is_set() else 2)
                finally:
                    os._exit(1)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 7)

    def test_a_hold_that_cannot_begin_leaves_nothing_behind(self):
        for take, options in ((self.first.acquire, {}), (self.first.begin, {"version": "1"})):
            with self.assertRaises(TypeError):
                take("begins", ttl=None, **options)
            take("begins", ttl=decimal.Decimal(30), wait=0, **options).release()

    @gateway_only
    def test_a_hold_without_a_thread_leaves_nothing_behind(self):
        with mock.patch("leasehold_client.background.Background.start", side_effect=RuntimeError):
            for take, options in ((self.first.acquire, {}), (self.first.begin, {"version": "1"})):
                with self.assertRaises(RuntimeError):
                    take("begins", **options)
        self.second.acquire("begins", wait=0).release()
        self.second.begin("begins", version="1").release()

    def test_several_keys_are_held_together_or_not_at_all(self):
        with self.first.lock_all(["all/b", "all/a"]) as held:
            self.assertEqual(list(held.fences), ["all/b", "all/a"])
            with self.assertRaisesRegex(NotAcquired, "all/b.* holds it"):
                self.second.acquire_all(["all/0", "all/b"], wait=0)
            self.both.acquire("all/0", wait=10).release()
            holder = self.second.inspect("all/a")["holders"][0]
            self.assertEqual(holder["fence"], held.fences["all/a"])
        self.second.acquire_all(["all/a", "all/b"], wait=0).release()
        with self.assertRaises(Invalid):
            self.first.acquire_all(["twice", "twice"])

    def test_a_wait_for_several_keys_leaves_the_free_ones_to_others(self):
        busy = self.first.acquire("polite/z")
        with ThreadPoolExecutor(1) as pool:
            both = pool.submit(self.second.acquire_all, ["polite/a", "polite/z"], wait=50)
            try:
                until(lambda: self.first.inspect("polite/z")["waiters"])
                self.first.acquire("polite/a", wait=10).release()
            finally:
                busy.release()
            both.result().release()

    def test_a_program_that_hangs_frees_its_lock_after_max_hold(self):
        held = self.first.acquire("hangs", ttl=20.0, max_hold=1.5)
        self.second.acquire("hangs", wait=15).release()
        self.assertTrue(held.lost.is_set())

    def test_a_block_is_not_nested_if_it_has_room(self):
        for options in ({"shared": True}, {"slots": 2}):
            key = f"room {options}"
            with self.first.lock(key, **options), self.first.lock(key, **options) as held:
                held.check()
