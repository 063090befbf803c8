"""Tasks that go away between a grant and their code, or before their release. Both ways."""

import asyncio
import contextlib
import gc
import inspect
import sys
import time
from unittest import mock

from leasehold_client import Held, NotAcquired

from tests.site import PATIENCE, SiteTest

HOUR = {"ttl": 3600.0}


async def cancel(task):
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)


class EndingsTest(SiteTest):
    def assert_freed(self, *keys):
        self.second.acquire_all(keys, wait=PATIENCE / 4).release()

    def test_an_end_takes_place_although_its_coroutine_never_starts(self):
        async def work():
            held = await self.first.acquire_all_async(["a", "b"], **HOUR)
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(held.release_async(), 0)
            block = self.first.lock("c", **HOUR)
            await block.__aenter__()
            await cancel(asyncio.create_task(block.__aexit__(None, None, None)))
            for key, end in (("done", "succeed_async"), ("failed", "fail_async")):
                turn = await self.first.begin_async(key, version="1", **HOUR)
                await cancel(asyncio.create_task(getattr(turn, end)()))
            await self.both.acquire_async("d", **HOUR)
            await cancel(asyncio.create_task(self.both.close_async()))

        asyncio.run(work())
        self.assert_freed("a", "b", "c", "d", "done", "failed")
        states = {job["key"]: job["runs"][-1]["state"] for job in self.second.jobs()}
        self.assertEqual((states["done"], states["failed"]), ("succeeded", "failed"))

    def test_a_migration_is_done_after_a_cancelled_success(self):
        async def work(turn):
            await cancel(asyncio.create_task(turn.succeed_async()))

        self.assertTrue(asyncio.run(self.first.migrate_async("reported", "1", work)))
        self.assertFalse(self.second.migrate("reported", "1", self.fail))

    def test_an_end_is_still_a_coroutine(self):
        def release():
            return self.first.acquire("any", wait=PATIENCE).release_async()

        async def work():
            loop = asyncio.get_running_loop()
            threadsafe = asyncio.wrap_future(asyncio.run_coroutine_threadsafe(release(), loop))
            return await asyncio.gather(threadsafe, asyncio.create_task(release()), release())

        self.assertEqual([asyncio.run(release()), *asyncio.run(work())], [True] * 4)
        self.assertTrue(inspect.iscoroutinefunction(self.first.close_async))
        self.assertTrue(asyncio.run(Held.release_async(self.first.acquire("any"))))
        asyncio.run(mock.create_autospec(Held, instance=True).release_async())

    def test_a_cancelled_call_returns_its_grant_or_releases_it(self):
        async def work(key, turns):
            task = asyncio.create_task(self.first.acquire_async(key, **HOUR))
            for _ in range(3):
                await asyncio.sleep(0)
            time.sleep(0.15)  # the grant comes while the loop stands still
            for _ in range(turns):
                await asyncio.sleep(0)
            await cancel(task)
            if not task.cancelled():
                self.assertTrue(await task.result().release_async())

        async def each():
            keys = [f"turns/{turns}" for turns in range(6)]
            for turns, key in enumerate(keys):
                await work(key, turns)
            await asyncio.to_thread(self.assert_freed, *keys)

        asyncio.run(each())

    def test_a_hold_that_has_reached_the_program_stays(self):
        take, keys = self.first.acquire_async, [f"stays/{number}" for number in range(8)]

        async def work():
            await take(keys[0])
            await asyncio.gather(take(keys[1]))
            await asyncio.wait_for(take(keys[2]), PATIENCE)
            await asyncio.create_task(take(keys[3]))
            await asyncio.to_thread(self.first.acquire, keys[4])
            task = asyncio.create_task(take(keys[5]))
            with self.assertRaises(NotAcquired):
                await asyncio.gather(task, take(keys[0], wait=0.1))
            await asyncio.wait([task])
            task.result()
            task = asyncio.create_task(take(keys[7]))
            with self.assertRaises(NotAcquired):
                await asyncio.gather(task, take(keys[0], wait=0.1))
            await asyncio.wait([task])
            await asyncio.sleep(0.05)
            self.assertGreater((await task).fence, 0)

        asyncio.run(work())
        asyncio.run(take(keys[6]))
        gc.collect()
        self.first.acquire("behind the releases").release()
        self.assertEqual([key for key in keys if not self.second.is_locked(key)], [])

    if sys.version_info >= (3, 11):

        def test_a_task_group_that_fails_ends_waits_and_releases(self):
            async def fail():
                while not (await self.second.inspect_async("awaited"))["waiters"]:
                    await asyncio.sleep(0.01)
                raise ZeroDivisionError

            async def take():
                async with self.second.lock("awaited"), asyncio.TaskGroup() as group:
                    tasks = [group.create_task(self.first.acquire_async("awaited", **HOUR))]
                    tasks.append(group.create_task(fail()))

            async def release(held):
                async with asyncio.TaskGroup() as group:
                    group.create_task(held.release_async())
                    raise ZeroDivisionError

            async def work():
                for failing in (take(), release(self.first.acquire("released", **HOUR))):
                    with contextlib.suppress(Exception):
                        await failing
                await asyncio.to_thread(self.assert_freed, "awaited", "released")

            asyncio.run(work())
