"""Work that must stop, or must not begin, because it would run without its lock. Both ways."""

import asyncio
import contextlib
import logging
import sys
import threading
import traceback
from unittest import mock

from leasehold_client import Held, Invalid, Lost

from tests.site import PATIENCE, SiteTest, in_thread, until


class Stuck(logging.Handler):
    def __init__(self):
        super().__init__()
        self.goes_on, self.has_given_up = threading.Event(), False

    def emit(self, record):
        self.has_given_up |= not self.goes_on.wait(PATIENCE / 4)


def blocked_threads(function="block"):
    """How many threads wait in this function of the client."""
    stacks = map(traceback.walk_stack, sys._current_frames().values())
    return sum(any(frame.f_code.co_name == function for frame, _ in it) for it in stacks)


class CloseEndsWaitsTest(SiteTest):
    #: These kinds wait in the queue of the store.
    QUEUED = ("lock", "several", "semaphore", "pool", "election")

    def setUp(self):
        super().setUp()
        self.addCleanup(self.second.close)

    def waits(self, prefix):
        """Yields each kind of wait with a key that is taken: the method, and its arguments."""
        for kind, method, arguments, options in (
            ("lock", "acquire", (), {}),
            ("several", "acquire_all", (), {}),
            ("semaphore", "acquire", (), {"slots": 2}),
            ("pool", "acquire_any", (), {}),
            ("election", "campaign", (), {"wait": 600}),
            ("partitions", "run_partitions", (1, self.fail), {}),
            ("job", "begin", (), {"version": "1", "wait": None}),
            ("idempotency", "run_idempotent", (self.fail,), {}),
            ("rate", "take", ("1/h",), {"wait": None}),
        ):
            key = f"{prefix}/{kind}"
            all_slots = {"slots": 2, "units": 2} if kind == "semaphore" else {}
            held = self.second.acquire(key, **all_slots)
            if kind == "rate":
                self.second.take(key, "1/h")
            keys = {"several": [f"free/{key}", key], "pool": [key]}.get(kind, key)
            yield kind, held, method, (keys, *arguments), options

    def waiters(self, key):
        return len(self.second.inspect(key)["waiters"])

    def assert_ended(self, kind, held, errors):
        for error in errors:
            self.assertIsInstance(error, Lost if kind == "partitions" else Invalid)
            self.assertIn("client was closed", str(error))
        until(lambda: not self.waiters(held.key) and not self.second.is_locked(f"free/{held.key}"))
        held.release()
        self.assertFalse(self.second.is_locked(held.key))

    def test_close_ends_each_kind_of_wait_of_a_thread(self):
        for kind, held, method, arguments, options in self.waits("thread"):
            with self.subTest(kind):
                before, call = blocked_threads(), getattr(self.first, method)
                calls = [in_thread(call, *arguments, **options) for _ in range(2)]
                until(lambda before=before: blocked_threads() == before + 2)
                until(lambda kind=kind, key=held.key: kind not in self.QUEUED or self.waiters(key))
                self.first.close()
                self.assert_ended(kind, held, [it.exception(PATIENCE / 4) for it in calls])

    def test_close_ends_each_kind_of_wait_of_a_task(self):
        async def scene(kind, held, method, arguments, options):
            call = getattr(self.first, f"{method}_async")
            tasks = [asyncio.ensure_future(call(*arguments, **options)) for _ in range(2)]
            await asyncio.sleep(0)
            if kind in self.QUEUED:
                await asyncio.to_thread(until, lambda: self.waiters(held.key))
            await self.first.close_async()
            _, waiting = await asyncio.wait(tasks, timeout=PATIENCE / 4)
            self.assertFalse(waiting)
            return [task.exception() for task in tasks]

        for kind, held, *call in self.waits("task"):
            with self.subTest(kind):
                self.assert_ended(kind, held, asyncio.run(scene(kind, held, *call)))

    def test_no_waiter_gets_a_key_that_close_releases(self):
        async def main():
            await self.first.acquire_async("own")
            waiter = asyncio.ensure_future(self.first.acquire_async("own"))
            await asyncio.to_thread(until, lambda: self.waiters("own"))
            await asyncio.to_thread(self.first.close)
            with self.assertRaisesRegex(Invalid, "client was closed"):
                await asyncio.wait_for(waiter, PATIENCE)

        asyncio.run(main())
        self.assertTrue(self.first.acquire("own", wait=PATIENCE).release())

    def test_close_refuses_a_grant_that_it_cannot_see_yet(self):
        def close_and_keep(held, keep=Held._keep):
            self.first.close()
            keep(held)

        for take in (self.first.acquire, lambda key: asyncio.run(self.first.acquire_async(key))):
            with mock.patch.object(Held, "_keep", close_and_keep):
                self.assertRaisesRegex(Invalid, "client was closed", take, "granted")
            self.assertTrue(self.second.acquire("granted", wait=PATIENCE).release())

    def test_close_ends_the_wait_behind_a_thread_of_a_mutex(self):
        mutex = self.first.mutex("shared")
        mutex.acquire()
        waiter = in_thread(mutex.acquire)
        until(lambda: blocked_threads("_lock_once"))
        self.first.close()
        self.assertRaisesRegex(Invalid, "client was closed", waiter.result, PATIENCE / 4)
        self.assertRaises(Lost, mutex.release)
        with mutex:
            self.assertTrue(self.second.is_locked("shared"))


class StopsTest(SiteTest):
    def is_held(self, key):
        return bool(self.second.inspect(key)["holders"])

    def test_a_log_handler_that_blocks_hides_no_loss(self):
        handler = Stuck()
        logging.getLogger("leasehold").addHandler(handler)
        self.addCleanup(logging.getLogger("leasehold").removeHandler, handler)
        self.addCleanup(handler.goes_on.set)

        async def work():
            async with self.first.lock("logged", ttl=6.0):
                self.gateways[0].kill()
                # This task also finds the trouble.
                waiter = asyncio.ensure_future(self.first.acquire_async("another"))
                try:
                    await asyncio.sleep(PATIENCE)
                finally:
                    waiter.cancel()

        self.assertRaises(Lost, asyncio.run, work())
        self.assertFalse(handler.has_given_up)

    def test_close_cancels_a_block_before_it_releases(self):
        async def work(block, begun):
            async with block:
                begun.set()
                try:
                    await asyncio.sleep(PATIENCE)
                finally:
                    held_to_the_end.append(self.is_held("closed"))

        async def main():
            for make in (self.first.lock, lambda key: self.first.begin(key, version="1")):
                task = asyncio.ensure_future(work(make("closed"), begun := asyncio.Event()))
                await begun.wait()
                await self.first.close_async()
                self.assertFalse(self.is_held("closed"))
                with self.assertRaises(Lost):
                    await asyncio.wait_for(task, PATIENCE / 6)

        held_to_the_end = []
        asyncio.run(main())
        self.assertEqual(held_to_the_end, [True, True])
        self.assertTrue(self.second.run_job("closed", lambda _: None, version="1"))

    def test_after_a_blocking_close_a_task_takes_no_further_step(self):
        async def work(begun):
            async with self.first.lock("stepped"):
                begun.set()
                while True:
                    await asyncio.sleep(0)
                    self.assertFalse(closed)

        async def main():
            task = asyncio.ensure_future(work(begun := asyncio.Event()))
            await begun.wait()
            closed.append(self.first.close())
            await task

        closed = []
        self.assertRaises(Lost, asyncio.run, main())

    def test_close_tells_the_block_of_a_thread(self):
        closing = threading.Thread(target=self.first.close)
        self.addCleanup(closing.join)
        with self.assertRaisesRegex(Lost, "client"), self.first.lock("threaded") as held:
            closing.start()
            self.assertTrue(held.lost.wait(PATIENCE / 6))

    def test_no_block_begins_after_close(self):
        held = self.first.acquire("late")
        self.first.close()
        with self.assertRaises(Lost), held:
            self.fail("the block runs")

    def test_close_inside_a_job_keeps_its_lock(self):
        with self.assertRaises(Lost), self.first.begin("inside", version="1") as turn:
            self.first.close()
            self.assertFalse(self.second.run_job("inside", self.fail, version="1"))
            turn.check()
        self.assertTrue(self.second.run_job("inside", lambda _: None, version="1"))

    def test_close_leaves_a_running_block_its_lock(self):
        def work(block):
            with block:
                inside.wait(PATIENCE)
                may_exit.wait(PATIENCE)

        inside, may_exit = threading.Barrier(4), threading.Event()
        blocks = self.first.lock("a"), self.first.lock_all(["b", "c"]), self.first.mutex("d")
        threads = [in_thread(work, it) for it in blocks]
        self.first.acquire("no block")
        inside.wait(PATIENCE)
        with self.assertLogs("leasehold") as log:
            self.first.close()
        self.assertIn("'a', 'b', 'd' is still running", log.output[0])
        self.assertEqual([self.is_held(it) for it in (*"abcd", "no block")], [True] * 4 + [False])
        later = self.first.acquire("after close")
        may_exit.set()
        self.assertEqual([type(it.exception(PATIENCE)) for it in threads], [Lost] * 3)
        self.assertFalse(any(map(self.is_held, "abcd")))
        self.assertTrue(later.release())

    def test_lazy_work_is_refused_and_is_no_run_of_its_job(self):
        def rows(*_):
            yield

        async def pages(*_):
            yield

        async def returns_rows(*_):
            return rows()

        client = self.first
        for lazy in (contextlib.contextmanager(rows), contextlib.asynccontextmanager(pages)):
            self.assertRaises(TypeError, client.locked("lazy")(lazy))
            self.assertRaises(TypeError, client.once("lazy", version="1")(lazy))
        self.assertRaises(TypeError, asyncio.run, client.locked("lazy")(returns_rows)())
        for work in (rows, pages):
            self.assertRaises(TypeError, client.run_job, "lazy", work, version="1")
        for work in (pages, returns_rows):
            running = client.run_job_async("lazy", work, version="1")
            self.assertRaises(TypeError, asyncio.run, running)
        self.assertTrue(client.run_job("lazy", lambda _: list(rows()), version="1"))
