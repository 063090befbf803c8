"""Deadlocks between processes, and between the tasks of asyncio."""

import asyncio
import os
import subprocess
import sys

from leasehold_client import Deadlock

from tests.site import PATIENCE, SiteTest, until
from tests.standing import Standing, deadlock, why

CROSSING = """if True:
    import contextlib, sys, leasehold_client
    outer, inner, *addresses = sys.argv[1:]
    client = leasehold_client.Client(*addresses)
    with client.lock(outer) if outer else contextlib.nullcontext():
        print("holds", flush=True)
        sys.stdin.readline()
        with client.lock(inner):
            pass
"""


class DeadlocksTest(SiteTest):
    def start(self, outer, inner, *before):
        command = [*before, sys.executable, "-c", CROSSING, outer, inner, *self.addresses]
        pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], text=True, **pipes)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline(), "holds\n")
        return process

    def go_on(self, process, key):
        print(file=process.stdin, flush=True)
        until(lambda: self.both.inspect(key)["waiters"])

    def test_two_processes_that_lock_in_opposite_orders_are_a_deadlock(self):
        one, other = self.start("x", "y"), self.start("y", "x")
        self.go_on(one, "y")
        self.assertEqual(why("x").returncode, 0)
        self.go_on(other, "x")
        self.assertEqual(deadlock("x"), ["x", "y"])
        self.assertIn("is part of a deadlock", other.stderr.readline())
        self.assertEqual([one.poll(), other.poll()], [None, None])

    def test_a_program_is_inside_the_run_around_it(self):
        run = [os.environ["LEASEHOLD"], "run", "--store", os.environ["STORE"], "run/x", "--"]
        one, other = self.start("", "run/y", *run), self.start("run/y", "run/x")
        self.go_on(one, "run/y")
        self.go_on(other, "run/x")
        self.assertEqual(deadlock("run/x"), ["run/x", "run/y"])

    def test_a_task_is_inside_the_block_that_awaits_it(self):
        async def inner():
            async with self.first.lock("gather/y", fail_on_deadlock=True):
                pass

        async def work():
            async with await self.first.acquire_async("gather/x"):
                other.lock("gather/x")
                await asyncio.gather(inner(), asyncio.sleep(0))

        other = Standing(self.second, "gather/y")
        with self.assertRaises(Deadlock):
            asyncio.run(asyncio.wait_for(work(), PATIENCE))
        self.assertTrue(other.end())

    def test_a_task_is_not_inside_the_block_that_only_made_it(self):
        async def work():
            async with self.first.lock("made/x"):
                waiting = self.first.acquire_async("made/y", fail_on_deadlock=True)
                task = asyncio.ensure_future(waiting)
                other.lock("made/x", fail_on_deadlock=True)
                await asyncio.sleep(2.0)
            await (await task).release_async()

        other = Standing(self.second, "made/y")
        asyncio.run(work())
        self.assertTrue(other.end())
