"""Idempotency keys, pools and partitions, beyond ../../cases/recipes.txt."""

from __future__ import annotations

import asyncio
import hashlib
import json
import os
import queue
import subprocess
import threading
from concurrent.futures import Future
from typing import Any
from unittest import mock

from leasehold_client import (
    Cancelled,
    Client,
    Held,
    Invalid,
    Lost,
    Partition,
    PayloadMismatch,
    Superseded,
    current_hold,
)

from tests.site import PATIENCE, Meddling, SiteTest, gateway_only, in_thread, until


class IdempotencyTest(SiteTest):
    def test_the_decorator_compares_payloads_as_json(self) -> None:
        @self.first.idempotent(lambda event: event["id"], payload=lambda event: event, keep=600)
        def handle(event: dict[str, Any]) -> tuple[str, int]:
            note = self.second.inspect("json")["holders"][0]["note"]
            return note.split()[-1], current_hold().fence

        digest, fence = handle({"id": "json", "a": ["é", 1]})
        self.assertEqual(digest, hashlib.sha256('{"a":["é",1],"id":"json"}'.encode()).hexdigest())
        self.assertEqual(handle({"a": ["é", 1], "id": "json"}), (digest, fence))
        self.assertRaises(PayloadMismatch, handle, {"id": "json"})
        self.assertRaises(RuntimeError, current_hold)

    def test_work_whose_result_cannot_be_stored_is_done(self) -> None:
        for at, value in enumerate(["é" * 4000, object(), float("nan"), "\udcff"]):
            for work in (lambda _, value=value: value, self.fail):
                with self.assertRaisesRegex(Invalid, "done and recorded"):
                    self.first.run_idempotent(f"unstored/{at}", work)
        for at, value in enumerate(["x" * 7998, None]):
            for work in (lambda _, value=value: value, self.fail):
                self.assertEqual(self.first.run_idempotent(f"stored/{at}", work), value)

    def test_a_result_of_the_program_is_a_text(self) -> None:
        command = [os.environ["LEASEHOLD"], "idempotent", "text", "--store", os.environ["STORE"]]
        work = ["--", "sh", "-c", 'printf NaN >"$LEASEHOLD_RESULT"']
        subprocess.run([*command, *work], check=True, capture_output=True, timeout=PATIENCE)
        self.assertEqual(self.first.run_idempotent("text", self.fail), "NaN")

    def test_work_without_its_hold_is_no_success(self) -> None:
        def hear_of_close(held: Held) -> None:
            in_thread(self.first.close)
            self.assertTrue(held.lost.wait(PATIENCE))

        works = (lambda held: self.second.break_lock(held.key), Held.release, hear_of_close)
        for at, work in enumerate(works):
            self.assertRaises(Lost, self.first.run_idempotent, f"lost/{at}", work)
            self.assertEqual(self.second.run_idempotent(f"lost/{at}", lambda _: "again"), "again")

    def test_a_cancellation_after_the_work_keeps_its_record(self) -> None:
        @self.first.idempotent("cancelled")
        async def handle() -> str:
            asyncio.current_task().cancel()
            return "done"

        self.assertRaises(asyncio.CancelledError, asyncio.run, handle())
        self.assertEqual(self.second.run_idempotent("cancelled", self.fail), "done")

    @gateway_only
    def test_a_finish_is_repeated_after_a_lost_answer(self) -> None:
        finishes = []

        class Forgetful(Meddling):
            def _send(self, gateway: Any, path: str, body: Any, *rest: Any) -> Any:
                answer = super()._send(gateway, path, body, *rest)
                if path.endswith("/finish"):
                    finishes.append(body["keep_ms"])
                    if len(finishes) == 1:
                        raise ConnectionResetError
                return answer

        client = Forgetful(*self.addresses)
        self.assertEqual(client.run_idempotent("repeated", lambda _: 7, keep=600), 7)
        self.assertEqual(finishes[:2], [600_000] * 2)

    @gateway_only
    def test_an_empty_answer_does_not_say_that_work_is_done(self) -> None:
        done = {"type": "/problems#done", "result": json.dumps(2)}
        answers = [(200, {}), (200, {"turn": None, "result": "1"}), (409, done)]

        class Garbled(Meddling):
            def _send(self, *_: Any) -> Any:
                return answers.pop(0)

        self.assertEqual(Garbled(*self.addresses).run_idempotent("garbled", self.fail), 2)


class WaitersTest(SiteTest):
    def waiters(self, key: str) -> int:
        return len(self.second.inspect(key)["waiters"])

    def test_a_cancelled_wait_for_a_pool_leaves_each_queue(self) -> None:
        keys, stop = ["left/1", "left/2"], threading.Event()
        with self.second.lock_any(keys), self.second.lock_any(keys) as inner:
            self.assertEqual(inner.key, "left/2")
            waiting = in_thread(self.first.acquire_any, keys, cancel=stop, ttl=3600)
            until(lambda: all(map(self.waiters, keys)))
            stop.set()
            self.assertRaises(Cancelled, waiting.result, PATIENCE)
            until(lambda: not any(map(self.waiters, keys)))

    def test_a_long_wait_for_a_pool_leaves_the_other_queue(self) -> None:
        keys = ["long/1", "long/2"]
        with self.second.lock(keys[0]), mock.patch("leasehold_client.http.transport.POLL", 0.05):
            with self.second.lock(keys[1]):
                waiting = in_thread(self.first.acquire_any, keys, ttl=3600)
                inspect = self.second.inspect
                until(lambda: any((it["age_ms"] or 0) > 500 for it in inspect(keys[0])["waiters"]))
            held = waiting.result(PATIENCE)
            self.assertEqual(held.key, keys[1])
            until(lambda: not self.waiters(keys[0]))
            self.assertTrue(held.release())

    def test_a_waiter_supersedes_one_of_the_same_client(self) -> None:
        with self.second.lock("same"):
            older = in_thread(self.first.acquire, "same", newest=True)
            until(lambda: self.waiters("same"))
            newer = in_thread(self.first.acquire, "same", newest=True)
            self.assertRaises(Superseded, older.result, PATIENCE)
        self.assertTrue(newer.result(PATIENCE).release())


class PartitionsTest(SiteTest):
    def worker(self, client: Client, group: str, names: Any, work: Any) -> Future[None]:
        stop = threading.Event()
        running = in_thread(client.run_partitions, group, names, work, ttl=12, cancel=stop)
        self.addCleanup(running.result, PATIENCE)
        self.addCleanup(stop.set)
        self.stop = stop
        return running

    def test_a_hand_over_waits_for_the_work(self) -> None:
        gains: queue.Queue[Partition] = queue.Queue()
        finished = threading.Event()

        def work(partition: Partition) -> None:
            gains.put(partition)
            partition.revoked.wait()
            finished.wait(PATIENCE)

        self.worker(self.first, "two", ["eu", "us"], work)
        owned = [gains.get(timeout=PATIENCE) for _ in range(2)]
        second = self.worker(self.second, "two", ["eu", "us"], work)
        until(lambda: any(it.revoked.is_set() for it in owned))
        kept, given = sorted(owned, key=lambda it: it.revoked.is_set())
        self.assertRaises(queue.Empty, gains.get, timeout=1.2)
        given.check()
        finished.set()
        gained = gains.get(timeout=PATIENCE)
        self.assertEqual((gained.name, gained.key), (given.name, f"two/{given.name}"))
        self.assertGreater(gained.fence, given.fence)
        finished.clear()
        self.stop.set()
        until(lambda: len(self.both.inspect("two")["holders"]) == 1)
        self.assertTrue(gained.revoked.is_set())
        self.assertFalse(second.done())
        finished.set()
        self.assertEqual(gains.get(timeout=PATIENCE).name, given.name)
        self.assertFalse(kept.revoked.is_set())

    def test_work_begins_again_after_a_failure_and_after_a_loss(self) -> None:
        ends: queue.Queue[bool] = queue.Queue()
        fences = []

        def work(partition: Partition) -> None:
            fences.append(partition.fence)
            if len(fences) == 1:
                raise ZeroDivisionError
            partition.revoked.wait()
            ends.put(partition.lost.is_set())

        with self.assertLogs("leasehold") as logged:
            self.worker(self.first, "one", 1, work)
            until(lambda: len(fences) == 2 and "ZeroDivisionError" in str(logged.output))
            self.second.break_lock("one/0")
            self.assertTrue(ends.get(timeout=PATIENCE))
            until(lambda: len(fences) == 3)
            # A worker that updates its note briefly has two holds on the group.
            self.assertIn(len(self.second.break_lock("one")), (1, 2))
            until(lambda: self.second.is_locked("one") and self.second.is_locked("one/0"))
        self.stop.set()
        self.assertFalse(ends.get(timeout=PATIENCE))
        self.assertEqual(fences, sorted(set(fences)))

    def test_a_cancelled_worker_waits_for_its_tasks(self) -> None:
        ended = []

        async def main() -> None:
            begun = asyncio.Semaphore(0)

            async def work(partition: Partition) -> None:
                begun.release()
                await partition.revoked_async()
                ended.append(await self.second.is_locked_async(partition.key))

            worker = asyncio.ensure_future(self.first.run_partitions_async("tasks", 2, work))
            for _ in range(2):
                await begun.acquire()
            worker.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await worker
            self.assertEqual(ended, [True, True])

        asyncio.run(asyncio.wait_for(main(), PATIENCE))
        self.assertFalse(any(map(self.second.is_locked, ["tasks", "tasks/0", "tasks/1"])))

    def test_close_and_a_mistake_end_the_worker(self) -> None:
        begun = threading.Event()

        def work(partition: Partition) -> None:
            begun.set()
            partition.revoked.wait()

        running = in_thread(self.first.run_partitions, "closed", 1, work)
        self.assertTrue(begun.wait(PATIENCE))
        self.first.close()
        self.assertRaises(Lost, running.result, PATIENCE)
        self.assertRaises(Invalid, self.second.run_partitions, "closed", ["a", "a"], work)
        self.assertFalse(self.second.is_locked("closed"))
