"""Blocking calls inside an event loop, where another task may hold the key."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable
from typing import Any

from leasehold_client import Client, Nested

from tests.site import NATIVE, PATIENCE, SiteTest


class BlockedLoopTest(SiteTest):
    def overlap(self, first: Callable[[], Any], second: Callable[[], Any]) -> None:
        """Calls `second` in one task, while another is suspended inside the block from `first`."""

        async def handler() -> None:
            with first():
                await asyncio.sleep(PATIENCE)

        async def main() -> None:
            task = asyncio.create_task(handler())
            await asyncio.sleep(0)
            try:
                with contextlib.nullcontext() if (block := second()) is None else block:
                    pass
            finally:
                task.cancel()
                await asyncio.wait([task])

        asyncio.run(main())

    def test_a_wait_that_could_never_end_is_nested(self) -> None:
        client, key, wait = self.first, self.id(), PATIENCE / 4
        mutex, twin = client.mutex(key), Client(self.gateways[0].address)
        for first in (lambda: client.lock(key), lambda: client.acquire(key), lambda: mutex):
            for second in (
                lambda: client.lock(key, wait=wait),
                lambda: client.lock(key, wait=wait, reentrant=True),
                lambda: twin.acquire(key, wait=wait),
                lambda: client.lock_all(["free", key], wait=wait),
                lambda: client.lock_any([key], wait=wait),
                lambda: client.lead(key, wait=wait),
                lambda: client.migrate(key, "1", self.fail, wait=wait),
                lambda: client.run_idempotent(key, self.fail, wait=wait),
                lambda: mutex.acquire(timeout=wait),
            ):
                self.assertRaisesRegex(Nested, "async with", self.overlap, first, second)
        self.assertTrue(self.second.acquire(key, wait=PATIENCE).release())

    def test_a_call_that_need_not_wait_works(self) -> None:
        client, key = self.first, self.id()
        for mode in ({"shared": True}, {"slots": 2}):
            self.overlap(*[lambda mode=mode: client.lock(key, **mode)] * 2)
        for second in (
            lambda: client.lock("another key"),
            lambda: client.lock_any([key, "another key"]),
            lambda: self.assertIsNone(client.try_acquire(key)),
        ):
            self.overlap(lambda: client.lock(key), second)

    def test_an_async_call_or_a_thread_waits_for_the_task(self) -> None:
        def in_thread() -> None:
            with self.first.lock("awaited"):
                order.append("thread")

        async def main() -> None:
            with self.first.lock("awaited"):
                others = asyncio.gather(in_task(), asyncio.to_thread(in_thread))
                await asyncio.sleep(0.2)
                order.append("first")
            await others

        async def in_task() -> None:
            async with self.first.lock("awaited"):
                order.append("task")

        order: list[str] = []
        asyncio.run(main())
        self.assertEqual((order[0], len(order)), ("first", 3))

    if NATIVE:  # only these tests have trio

        def test_trio_tasks_are_checked_too(self) -> None:
            import trio

            async def handler() -> None:
                try:
                    with self.first.lock("trio", wait=PATIENCE / 4):
                        await trio.sleep(0.2)
                except Nested as error:
                    errors.append(error)

            async def main() -> None:
                async with trio.open_nursery() as nursery:
                    for _ in range(2):
                        nursery.start_soon(handler)

            errors: list[Nested] = []
            trio.run(main)
            self.assertEqual(len(errors), 1)
