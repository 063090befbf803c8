"""Locks with `reentrant=True`."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from leasehold_client import Cancelled, Held, Lost, Nested, NotAcquired, current_hold

from tests.site import NATIVE, PATIENCE, SiteTest, in_thread, program, until

PROLOGUE = """
import contextvars, os, sys, leasehold_client
key, client = sys.argv[1], leasehold_client.Client(*sys.argv[2:], response_timeout=60)
def enters():
    try:
        with client.lock(key, reentrant=True, wait=0):
            return True
    except leasehold_client.NotAcquired:
        return False
"""
FORK = """
import warnings; warnings.simplefilter("ignore")
with client.lock(key, reentrant=True) as held, client.lock(key, reentrant=True):
    if child := os.fork():
        assert os.waitpid(child, 0)[1] == 0
        assert client.is_locked(key)
    print(enters(), flush=True)
"""
GREENLET = """
import gevent
def work():
    with client.lock(key, reentrant=True):
        print(gevent.spawn(contextvars.copy_context().run, enters).get())
        print(enters())
gevent.spawn(work).get()
"""


class ReentrantTest(SiteTest):
    def setUp(self) -> None:
        super().setUp()
        self.key = self.id()

    def lock(self, **options: Any) -> Any:
        return self.first.lock(self.key, reentrant=True, **options)

    def enters(self) -> bool:
        with contextlib.suppress(NotAcquired), self.lock(wait=0):
            return True
        return False

    def assert_free(self) -> None:
        self.assertTrue(self.second.acquire(self.key, wait=PATIENCE).release())

    def test_only_the_outermost_block_releases(self) -> None:
        with self.lock() as outer:
            with self.lock() as inner, contextlib.ExitStack() as stack:
                self.assertIs(inner, outer)
                self.assertIs(stack.enter_context(self.lock(wait=0)), outer)
            with self.assertRaises(KeyError), self.lock():
                raise KeyError
            outer.check()
            self.assertIsNone(self.second.try_acquire(self.key))
        self.assert_free()

    def test_decorated_functions_can_call_themselves(self) -> None:
        @self.first.locked(self.key, reentrant=True)
        def holds(depth: int) -> set[Held]:
            return (holds(depth - 1) if depth else set()) | {current_hold()}

        @self.first.locked(self.key, reentrant=True)
        async def holds_async(depth: int) -> set[Held]:
            return (await holds_async(depth - 1) if depth else holds(1)) | {current_hold()}

        self.assertEqual([len(holds(3)), len(asyncio.run(holds_async(3)))], [1, 1])
        self.assert_free()

    def test_current_hold_is_that_of_the_innermost_block(self) -> None:
        with self.lock() as outer, self.first.lock("between", reentrant=True) as between:
            with self.lock():
                self.assertIs(current_hold(), outer)
            self.assertIs(current_hold(), between)
            self.assertIsNot(between, outer)

    def test_both_blocks_must_opt_in(self) -> None:
        for outer in (True, False):
            with self.first.lock(self.key, reentrant=outer), self.assertRaises(Nested):
                self.first.lock(self.key, reentrant=not outer).__enter__()

    def test_an_inner_block_checks_its_arguments(self) -> None:
        (cancel := threading.Event()).set()
        with self.lock():
            self.assertRaises(TypeError, self.lock(tll=1).__enter__)
            self.assertRaises(Cancelled, self.lock(cancel=cancel).__enter__)
            with (block := self.lock()):
                self.assertRaises(RuntimeError, block.__enter__)

    def test_an_inner_block_never_gets_more_than_is_held(self) -> None:
        shared, one, two = {"shared": True}, {"slots": 3}, {"slots": 3, "units": 2}
        for outer, allowed, rejected in (
            ({}, [shared], [one, {"sequence": 1}]),
            (shared, [shared], [{}, one]),
            (one, [one], [{}, shared, two, {"slots": 2}, {"stored_slots": True}]),
            (two, [one, two], [{"slots": 3, "units": 3}]),
            ({"sequence": 5}, [{}, {"sequence": 5}], [{"sequence": 4}, {"sequence": 6}]),
        ):
            self.key += "+"
            with self.subTest(outer), self.lock(**outer) as held:
                for options in allowed:
                    with self.lock(**options) as inner:
                        self.assertIs(inner, held)
                for options in rejected:
                    self.assertRaises(Nested, self.lock(wait=0, **options).__enter__)

    def test_another_client_does_not_share_the_hold(self) -> None:
        with self.lock():
            block = self.second.lock(self.key, reentrant=True, wait=0)
            self.assertRaises(NotAcquired, block.__enter__)

    def test_a_thread_does_not_inherit_the_hold(self) -> None:
        with self.lock():
            copied = in_thread(contextvars.copy_context().run, self.enters)
            self.assertFalse(copied.result(PATIENCE))
            self.assertTrue(contextvars.copy_context().run(self.enters))

    def test_the_next_request_on_a_pool_thread_does_not_enter(self) -> None:
        """FastAPI runs the two halves of a dependency this way."""
        with ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as stack:
            pool.submit(contextvars.copy_context().run, stack.enter_context, self.lock()).result()
            self.assertFalse(pool.submit(contextvars.copy_context().run, self.enters).result())

    def test_a_task_does_not_inherit_the_hold(self) -> None:
        async def child() -> int:
            async with self.lock() as held:
                return held.fence

        async def main() -> None:
            async with self.lock() as held:
                task = asyncio.create_task(child())
                self.assertFalse(await asyncio.to_thread(self.enters))
                await asyncio.to_thread(until, lambda: self.second.inspect(self.key)["waiters"])
            self.assertGreater(await task, held.fence)

        asyncio.run(main())

    def test_a_forked_child_or_a_greenlet_does_not_inherit(self) -> None:
        programs = [PROLOGUE + FORK]
        if NATIVE:  # only these tests have gevent
            patch = "from gevent import monkey; monkey.patch_all()"
            programs += [PROLOGUE + GREENLET, patch + PROLOGUE + GREENLET]
        for code in programs:
            done = program(code, self.key, *self.addresses)
            self.assertEqual((done.returncode, done.stdout), (0, "False\nTrue\n"), done.stderr)

    def test_a_lost_hold_cannot_be_entered_again(self) -> None:
        with self.assertRaises(Lost), self.lock(ttl=6.0) as held:
            with self.assertRaises(Lost), self.lock():
                self.break_lock(self.key)
                self.assertTrue(held.lost.wait(PATIENCE))
            self.assertRaises(Lost, self.enters)

    def test_a_hold_of_a_closed_client_is_not_taken_again(self) -> None:
        with self.assertRaises(Lost), self.lock():
            self.first.close()
            with self.first.lock("after close"):
                self.assertRaises(Lost, self.enters)
        self.assertTrue(self.enters())

    def test_a_loss_cancels_an_inner_async_block(self) -> None:
        async def inner() -> None:
            async with self.lock():
                self.break_lock(self.key)
                await asyncio.sleep(PATIENCE)
                self.fail("the block was not cancelled")

        async def main() -> None:
            with self.assertRaises(Lost):
                async with self.lock(ttl=6.0):
                    async with self.lock():
                        pass
                    await inner()
            with self.assertRaises(Lost), self.lock(ttl=6.0):
                await inner()
            await asyncio.sleep(0)  # no cancellation is left over

        asyncio.run(main())

    def test_ctrl_c_before_an_exit_leaves_no_block_open(self) -> None:
        def interrupted() -> None:
            with self.assertRaises(KeyboardInterrupt):
                block = self.lock()
                with mock.patch.object(block, "_close", side_effect=KeyboardInterrupt), block:
                    pass

        with self.lock() as held:
            interrupted()
            held.check()
        self.assert_free()
        interrupted()
        self.assert_free()

    def test_a_generator_does_not_release_under_another_block(self) -> None:
        def rows() -> Iterator[Held]:
            with self.lock() as held:
                yield held

        held = next(reader := rows())
        with self.lock():
            reader.close()
            held.check()
        self.assert_free()
