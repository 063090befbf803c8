"""The helpers in `leasehold_client.testing`."""

import asyncio
import pathlib
import tempfile
import unittest

from leasehold_client import Client, Invalid, Lost, Nested, Unavailable, current_hold, current_turn
from leasehold_client.testing import provide_hold, provide_turn, reset, simulate_outage

YEAR = 365 * 86_400


class HelpersTest(unittest.TestCase):
    def open(self, url: str = "memory:", linger: float = 0.0) -> Client:
        client = Client(url, linger=linger, response_timeout=20)
        self.addCleanup(client.close)
        return client

    def test_a_reset_makes_the_second_test_like_the_first(self) -> None:
        client = self.open("memory:?prefix=app/", linger=20)
        for _ in range(3):
            self.assertTrue(client.run_job("report", lambda turn: None, every=YEAR))
            client.pause_job("report", reason="maintenance")
            client.acquire("deploy", wait=0).release()
            client.freeze("deploy", reason="incident")
            ran: list[object] = []
            client.run_idempotent("event", ran.append)
            self.assertEqual(len(ran), 1)
            self.assertEqual([client.take("mail", "1/h") for _ in range(2)], [True, False])
            client.acquire("lingers", wait=0).release()
            leaked = client.acquire("leaked", wait=0, ttl=600)
            adopted = client.adopt("sent", client.acquire("sent", wait=0, detached=True).detach())
            reset()
            self.assertTrue(leaked.lost.is_set())
            self.assertRaises(Lost, adopted.check)

    def test_an_outage_loses_holds_and_ends_after_an_error(self) -> None:
        client, other = self.open(), self.open()
        held, unrelated = client.acquire("k"), other.acquire("k")
        with self.assertRaises(Unavailable), simulate_outage(client):
            self.assertRaises(Lost, held.check)
            self.assertRaises(Unavailable, client.acquire, "k", wait=0.05)
            self.assertRaises(Unavailable, client.run_job, "job", self.fail, every=YEAR)
            self.assertRaises(Unavailable, client.take, "mail", "1/h")
            self.assertTrue(client.decide("mail", "1/h", away="open").alone)
            client.try_acquire("k")
        unrelated.check()
        self.assertGreater(client.acquire("k", wait=0).fence, held.fence)
        self.assertTrue(client.take("mail", "1/h"))

    def test_an_outage_cancels_an_async_block(self) -> None:
        client = self.open()

        async def work() -> None:
            async with client.lock("k"):
                with simulate_outage():
                    await asyncio.Event().wait()

        self.assertRaises(Lost, asyncio.run, asyncio.wait_for(work(), 20))
        self.assertIsNotNone(client.try_acquire("k"))

    def test_a_provided_hold_is_real_and_current(self) -> None:
        client = self.open()

        async def read() -> object:
            return current_hold()

        with provide_hold(client, "a", "b") as held:
            self.assertIs(current_hold(), held)
            self.assertIs(asyncio.run(read()), held)
            self.assertTrue(client.is_locked("b"))
            self.assertRaises(Nested, client.acquire, "a")
            client.break_lock("a")
            self.assertRaises(Lost, current_hold().check)
        self.assertRaises(RuntimeError, current_hold)
        self.assertFalse(client.is_locked("b"))

    def test_a_provided_turn_leaves_the_job_due(self) -> None:
        client = self.open()
        with provide_turn(client, "report", every=YEAR) as turn:
            self.assertIs(current_turn(), turn)
        self.assertTrue(client.run_job("report", lambda turn: None, every=YEAR))
        with self.assertRaisesRegex(Invalid, "Reset"), provide_turn(client, "report", every=YEAR):
            self.fail()

    def test_other_stores_are_rejected_before_any_effect(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        memory, real = self.open(), self.open(f"sqlite:{pathlib.Path(folder.name, 'locks.db')}")
        holds = [memory.acquire("k"), real.acquire("k")]
        self.assertRaisesRegex(Invalid, "memory:", reset, memory, real)
        for block in (
            simulate_outage(memory, real),
            provide_hold(real, "free"),
            provide_turn(real, "job", every=YEAR),
        ):
            self.assertRaisesRegex(Invalid, "memory:", block.__enter__)
        holds[0].check()
        reset()
        holds[1].check()
        self.assertEqual(real.jobs(), [])
