"""Waits that are cancelled."""

import asyncio
import contextlib
import itertools
import os
import socket
import threading
import time

from leasehold_client import Cancelled, Client, Lost, Nested, NotAcquired
from leasehold_client.system import now
from leasehold_client.steps import PIECE
from tests.site import PATIENCE, SiteTest, gateway_only, in_thread, patient, until


class CancellationsTest(SiteTest):
    @gateway_only
    def test_a_grant_that_comes_after_the_cancellation_is_released(self):
        cancel, relay = threading.Event(), self.relay()

        def cancel_at_grant(answer):
            """The caller hears of it after the last grant, or while that is on its way."""
            if b'"key":"late' in answer and not cancel.is_set():
                cancel.set()
                time.sleep(delay)

        relay.on_answer, late = cancel_at_grant, patient(relay.address)
        keys = ["early", "earlier", "late", "late office", "late job"]
        calls = (
            lambda **options: late.acquire("late", **options),
            lambda **options: late.campaign("late office", **options),
            lambda **options: late.acquire_all(keys[:3], **options),
            lambda **options: late.begin("late job", version="1", **options),
        )
        for call, delay in itertools.product(calls, (0, 4 * PIECE)):
            cancel.clear()
            with self.assertRaises(Cancelled):
                call(ttl=3600.0, cancel=cancel)
            self.second.acquire_all(keys, wait=PATIENCE / 4).release()
        self.assertTrue(self.second.run_job("late job", id, version="1"))

    def test_a_cancelled_wait_gives_up_its_place_and_its_first_keys(self):
        cancel, keys = threading.Event(), ["first/1", "first/2", "last"]
        with self.second.lock("last"):
            waiting = in_thread(self.first.acquire_all, keys, ttl=3600.0, cancel=cancel)
            until(lambda: self.second.inspect("last")["waiters"])
            time.sleep(4 * PIECE)  # a gateway has answered with a place by then
            cancel.set()
            self.assertIsInstance(waiting.exception(PATIENCE), Cancelled)
        self.second.acquire_all(keys, wait=PATIENCE / 4).release()

    def test_a_cancelled_observer_ends(self):
        cancel, seen = threading.Event(), []
        for event in self.first.observe("boss", cancel=cancel):
            seen.append(event["event"])
            cancel.set()
        self.assertEqual(seen, ["vacant"])

    def test_work_that_was_asked_to_end_has_not_failed(self):
        cancel = threading.Event()
        with self.assertRaises(ZeroDivisionError):
            with self.first.begin("stopped", version="1", cancel=cancel):
                cancel.set()
                1 / 0
        self.assertTrue(self.second.run_job("stopped", id, version="1"))

    @gateway_only
    def test_a_machine_that_is_off_does_not_delay_for_long(self):
        # The kernel answers no further client of this socket.
        with socket.create_server(("127.0.0.1", 0), backlog=0) as silent:
            address = silent.getsockname()
            with socket.create_connection(address), socket.socket() as other:
                other.setblocking(False)
                other.connect_ex(address)
                client = Client(f"http://127.0.0.1:{address[1]}", self.addresses[0])
                begun = now()
                client.acquire("k").release()
        self.assertLess(now() - begun, 40.0)


class AsyncioTest(SiteTest):
    def test_a_cancelled_task_leaves_nothing_behind(self):
        async def take():
            async with self.second.lock("k", ttl=3600.0):
                self.fail("it is not free")

        async def give_up():
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(take(), 0.5)

        held = self.first.acquire("k")
        asyncio.run(give_up())
        held.release()
        self.first.acquire("k", wait=PATIENCE).release()

    def test_many_tasks_wait_and_work(self):
        async def work():
            async with self.both.lock("k") as held:
                held.check()
                return held.fence

        async def all_of_them():
            return await asyncio.gather(*(work() for _ in range(40)))

        self.assertEqual(len(set(asyncio.run(all_of_them()))), 40)

    def test_a_loss_cancels_the_block(self):
        async def work(block):
            async with block:
                self.break_lock("k")
                await asyncio.sleep(PATIENCE)

        for make in (self.first.lock, lambda key, ttl: self.first.begin(key, version="1", ttl=ttl)):
            with self.assertRaises(Lost):
                asyncio.run(work(make("k", ttl=3.0)))

    def test_the_end_of_a_block_is_that_of_its_work(self):
        async def work():
            with self.assertRaises(ZeroDivisionError):
                async with self.first.lock("k"):
                    1 / 0
            async with await self.first.begin_async("job", version="1") as turn:
                self.assertIsNotNone(turn)
            self.assertIsNone(await self.second.begin_async("job", version="1"))
            with self.assertRaises(NotAcquired):
                async with self.first.lead("boss", "one"), self.second.lead("boss", wait=0):
                    self.fail("there are two")

        asyncio.run(work())
        self.first.acquire("k", wait=0).release()

    def test_a_cancelled_thread_does_not_take_the_lock_later(self):
        async def give_up():
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(asyncio.to_thread(self.second.acquire, "thread"), 0.3)
            held.release()

        held = self.first.acquire("thread")
        asyncio.run(give_up())  # it waits for the thread
        self.first.acquire("thread", wait=10).release()

    def test_a_loss_cancels_the_task_that_uses_the_block(self):
        async def work():
            block = self.first.lock("moved", ttl=3.0)
            await asyncio.create_task(block.__aenter__())
            async with contextlib.AsyncExitStack() as stack:
                stack.push_async_exit(block)
                await self.second.break_lock_async("moved")
                await asyncio.sleep(PATIENCE)

        with self.assertRaises(Lost):
            asyncio.run(work())

    def test_waiting_tasks_need_neither_threads_nor_descriptors(self):
        async def wait(key):
            async with self.second.lock(key):
                self.fail("it is not free")

        def used():
            return sum(len(os.listdir(f"/proc/self/{part}")) for part in ("task", "fd"))

        async def crowd():
            async with await self.first.acquire_async("crowd") as held:
                before = used()
                tasks = [asyncio.create_task(wait("crowd")) for _ in range(1000)]
                while not (await self.first.inspect_async("crowd"))["waiters"]:
                    await asyncio.sleep(0.01)
                self.assertLess(used() - before, 30)
                held.check()
                for task in tasks:
                    task.cancel()
                await asyncio.wait(tasks)
            await (await self.first.acquire_async("crowd", wait=10)).release_async()

        asyncio.run(crowd())

    def test_a_task_may_wait_for_the_block_of_its_parent(self):
        @self.first.locked(lambda number: f"parent/{number}")
        async def work(number):
            return number

        async def parent():
            async with self.first.lock("parent/1"):
                child = asyncio.create_task(work(1))
                with self.assertRaises(Nested):
                    await work(1)
                await asyncio.sleep(0)
            self.assertEqual(await child, 1)
            self.assertTrue(await self.first.take_async("parent rate", "10/h", wait=PATIENCE))
            async for event in self.first.observe("parent office"):
                return event["event"]

        self.assertEqual(asyncio.run(parent()), "vacant")
