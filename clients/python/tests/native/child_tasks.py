"""Locks and idempotency keys in tasks and threads that inherit a fenced transaction's context."""

from __future__ import annotations

import asyncio
import contextlib
import os
import time
import unittest
import uuid
from typing import Any

from leasehold_client import Client, NotAcquired, TransactionError
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

from tests.native._adapters import query
from tests.native._databases import address
from tests.native.transactions import RESOURCES, prepared
from tests.site import PATIENCE

tearDownModule = RESOURCES.close


async def with_timeout(*calls: Any) -> None:
    await asyncio.gather(*[asyncio.wait_for(it, PATIENCE) for it in calls])


async def send(_: object) -> str:
    return "sent"


class TasksTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        name, self.admin = prepared("postgres")
        query(self.admin, "UPDATE counter SET n = 0")
        self.url = "postgresql+psycopg://{user}@{host}:{port}/".format(**address("postgres")) + name
        self.client = Client(os.environ["STORE"], response_timeout=PATIENCE)
        self.addCleanup(self.client.close)
        self.key, self.other = uuid.uuid4().hex, uuid.uuid4().hex

    @contextlib.asynccontextmanager
    async def fenced(self) -> Any:
        self.addAsyncCleanup((engine := create_async_engine(self.url)).dispose)
        async with self.client.transaction(uuid.uuid4().hex, engine) as held:
            yield held.connection

    def state(self) -> tuple[int, bool]:
        return query(self.admin, "SELECT n FROM counter"), self.client.is_locked(self.key)

    async def deposit(self, db: Any, block: Any = None) -> None:
        async with block if block is not None else self.client.lock(self.key):
            count = await db.scalar(text("SELECT n FROM counter"))
            await db.execute(text(f"UPDATE counter SET n = {count + 1}"))

    async def test_siblings_take_turns_with_the_kept_lock(self) -> None:
        client, keys = self.client, [self.key, self.other]
        blocks = (
            lambda: client.lock(self.key),
            lambda: client.lock(self.key, slots=2),
            lambda: client.lock_all(keys),
            lambda: client.lock_any([self.key]),
        )
        for at, block in enumerate(blocks):
            async with self.fenced() as db:
                await with_timeout(*[self.deposit(db, block()) for _ in range(5)])
                self.assertEqual(self.state(), (5 * at, True))
            self.assertEqual(self.state(), (5 * at + 5, False))

    async def test_threads_take_turns_with_the_kept_lock(self) -> None:
        mutex, counts = self.client.mutex(self.key), [0]

        def add(block: Any) -> None:
            for _ in range(5):
                with block():
                    count = counts[-1]
                    time.sleep(0.002)
                    counts.append(count + 1)

        for block in (lambda: self.client.lock(self.key), lambda: mutex):
            async with self.fenced():
                await with_timeout(*[asyncio.to_thread(add, block) for _ in range(3)])
                self.assertEqual(self.state(), (0, True))
        self.assertEqual((counts[-1], self.state()), (30, (0, False)))

    async def test_a_sibling_waits_for_an_inner_transaction(self) -> None:
        async def deposit_alone() -> None:
            async with self.fenced() as db:
                await self.deposit(db)
                await asyncio.sleep(0.1)

        async with self.fenced():
            await with_timeout(deposit_alone(), deposit_alone(), deposit_alone())
        self.assertEqual(self.state(), (3, False))

    async def test_shared_and_opted_out_siblings_overlap(self) -> None:
        async def meet(own: asyncio.Event, other: asyncio.Event, options: Any) -> None:
            async with self.client.lock(self.key, **options):
                own.set()
                await other.wait()

        for options in ({"shared": True}, {"slots": 2, "until_commit": False}):
            one, two = asyncio.Event(), asyncio.Event()
            async with self.fenced():
                await with_timeout(meet(one, two, options), meet(two, one, options))
                self.assertEqual(self.state(), (0, "shared" in options))

    async def test_a_child_waits_for_its_parents_block(self) -> None:
        async with self.fenced() as db:
            async with self.client.lock(self.key):
                child = asyncio.create_task(self.deposit(db))
                with self.assertRaises(NotAcquired):
                    await with_timeout(self.client.acquire_async(self.key, wait=0.05))
                self.assertFalse(child.done())
            await with_timeout(child)
        self.assertEqual(self.state(), (1, False))

    async def test_an_id_in_a_task_must_declare_its_effect(self) -> None:
        run = self.client.run_idempotent_async
        async with self.fenced():
            with self.assertRaisesRegex(TransactionError, "outside_effect"):
                await with_timeout(run(self.key, send))
            task = asyncio.create_task(run(self.key, send, outside_effect=True))
            self.assertEqual(await task, "sent")

    async def test_a_task_is_an_ordinary_caller_after_the_end(self) -> None:
        async def later(begun: asyncio.Event, ended: asyncio.Event) -> str:
            async with self.client.lock(self.key):
                begun.set()
                await ended.wait()
            return await self.client.run_idempotent_async(self.other, send)

        for rolls_back in (False, True):
            begun, ended = asyncio.Event(), asyncio.Event()
            with contextlib.suppress(KeyError):
                async with self.fenced() as db:
                    await self.deposit(db)
                    task = asyncio.create_task(later(begun, ended))
                    await with_timeout(begun.wait())
                    if rolls_back:
                        raise KeyError
            self.assertEqual(self.state(), (1, True))
            ended.set()
            self.assertEqual((await task, self.state()), ("sent", (1, False)))

    async def test_a_waiting_lock_all_keeps_what_it_borrowed(self) -> None:
        blocker = await self.client.acquire_async(self.other)
        async with self.fenced() as db:
            await self.deposit(db)
            task = asyncio.create_task(self.client.acquire_all_async([self.key, self.other]))
            await asyncio.sleep(0)
        self.assertEqual(self.state(), (1, True))
        task.cancel()
        await asyncio.wait([task])
        await blocker.release_async()
        await (await self.client.acquire_async(self.key, wait=PATIENCE)).release_async()
