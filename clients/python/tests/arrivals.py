"""A hold stays if code of the program may have it. Both ways."""

import asyncio
import contextlib
import gc
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from leasehold_client import Held, Lost, NotAcquired

from tests.site import PATIENCE, SiteTest, until


async def cancel(future: asyncio.Future) -> None:
    future.cancel()
    await asyncio.gather(future, return_exceptions=True)


class ArrivalsTest(SiteTest):
    def setUp(self) -> None:
        super().setUp()
        self.addCleanup(self.first.close)

    def is_kept(self, key: str) -> bool:
        """A wrong release goes on in the background, so the rival gives it some time."""
        gc.collect()
        held = self.second.try_acquire(key, wait=0.2)
        return held is None or not held.release()

    def until_waiter(self, key: str) -> None:
        until(lambda: self.second.inspect(key)["waiters"])

    def test_work_of_a_cancelled_thread_keeps_its_hold(self) -> None:
        async def scene(take) -> None:
            has_hold, is_cancelled = threading.Event(), threading.Event()

            def work() -> object:
                result = take()
                has_hold.set()
                is_cancelled.wait(PATIENCE)
                return result

            task = asyncio.create_task(asyncio.to_thread(work))
            await asyncio.to_thread(has_hold.wait, PATIENCE)
            await cancel(task)
            is_cancelled.set()

        asyncio.run(scene(self.first.mutex("mutex").acquire))
        asyncio.run(scene(lambda: self.first.acquire("hold")))
        self.assertEqual([self.is_kept("mutex"), self.is_kept("hold")], [True, True])

    def test_a_future_of_an_executor_keeps_its_result(self) -> None:
        async def scene(pool: ThreadPoolExecutor) -> None:
            with self.second.lock("wrapped"):
                future = pool.submit(self.first.acquire, "wrapped")
                wrapped = asyncio.wrap_future(future)
                self.until_waiter("wrapped")
                self.assertFalse(future.cancel())
                # The task goes away, and the thread has not heard of it when it gets the lock.
                wrapped.cancel()
            held = future.result(PATIENCE)
            await asyncio.sleep(0)
            self.assertTrue(self.is_kept(held.key))

        with ThreadPoolExecutor(1) as pool:
            asyncio.run(scene(pool))

    def test_a_task_keeps_its_result_after_a_failed_gather(self) -> None:
        async def scene() -> None:
            with self.second.lock("gathered"):
                task = asyncio.create_task(self.first.acquire_async("gathered"))
                with contextlib.suppress(NotAcquired):
                    await asyncio.gather(task, self.both.acquire_async("gathered", wait=0))
            while not task.done():
                await asyncio.sleep(0.01)
            await asyncio.sleep(0.01)
            await task

        asyncio.run(scene())
        self.assertTrue(self.is_kept("gathered"))

    def test_a_shield_keeps_the_wait_and_the_hold(self) -> None:
        async def scene(key: str, taking) -> None:
            with self.second.lock(key):
                task = asyncio.create_task(taking)
                await asyncio.to_thread(self.until_waiter, key)
                await cancel(asyncio.shield(task))
            await task
            self.assertTrue(self.is_kept(key))

        asyncio.run(scene("task", self.first.acquire_async("task")))
        asyncio.run(scene("thread", asyncio.to_thread(self.first.acquire, "thread")))

    def test_a_collected_generator_tidies_up_under_its_lock(self) -> None:
        def rows(_cycle: list):
            with self.first.lock("rows"):
                try:
                    yield
                finally:
                    kept.append(self.is_kept("rows"))

        async def pages(_cycle: list):
            async with self.first.lock("pages"):
                try:
                    yield
                finally:
                    kept.append(self.is_kept("pages"))

        async def scene() -> None:
            cycle = []
            cycle += [rows(cycle), pages(cycle)]
            next(cycle[0])
            await cycle[1].__anext__()
            del cycle
            gc.collect()
            while len(kept) < 2:
                await asyncio.sleep(0.01)
            await (await self.both.acquire_all_async(["rows", "pages"])).release_async()

        kept = []
        asyncio.run(asyncio.wait_for(scene(), PATIENCE))
        self.assertEqual(kept, [True, True])

    def test_a_stack_with_the_name_of_another_keeps_its_lock(self) -> None:
        def enter() -> None:
            with contextlib.ExitStack() as stack:
                pass
            stack = contextlib.ExitStack()
            stack.enter_context(self.first.lock("stack"))

        enter()
        self.assertTrue(self.is_kept("stack"))

    def test_a_caller_without_a_frame_keeps_its_lock(self) -> None:
        # These iterators stand for compiled code, which takes a lock and returns something else.
        with next(map(contextlib.nullcontext, map(id, map(self.first.acquire, ["compiled"])))):
            self.assertTrue(self.is_kept("compiled"))

    def test_a_block_works_on_an_unknown_python(self) -> None:
        with mock.patch("leasehold_client.introspection.IS_KNOWN_PYTHON", False):
            with self.first.lock("unknown") as held:
                self.assertIsNone(held._statement)
        self.assertFalse(self.second.is_locked("unknown"))

    def test_a_dropped_hold_stays_until_close(self) -> None:
        async def leak() -> None:
            task = asyncio.create_task(self.first.acquire_all_async(["log/a", "log/b"]))
            gathering = asyncio.gather(task, asyncio.sleep(PATIENCE))
            await asyncio.wait([task])
            await cancel(gathering)

        unused = self.first.acquire("log/kept")
        asyncio.run(leak())
        self.assertTrue(self.is_kept("log/b"))
        self.first.close()
        self.assertRaises(Lost, unused.check)
        self.assertFalse(self.second.is_locked("log/b"))

    def test_a_cancelled_thread_releases_a_grant_in_its_call(self) -> None:
        async def scene(*call) -> None:
            def keep_and_cancel(held: Held, keep=Held._keep) -> None:
                keep(held)
                asyncio.run_coroutine_threadsafe(cancel(task), task.get_loop()).result(PATIENCE)

            with mock.patch.object(Held, "_keep", keep_and_cancel):
                task = asyncio.create_task(asyncio.to_thread(*call))
                await asyncio.wait([task])
                await asyncio.get_running_loop().shutdown_default_executor()

        mutex = self.first.mutex("late", ttl=3600)
        for call in ((self.first.acquire, "late"), (mutex.acquire,)):
            asyncio.run(scene(*call))
            self.assertTrue(mutex.acquire(timeout=PATIENCE / 4))
            mutex.release()
