"""The recipes for a cache, a token and a worker id, as their pages have them.

Each caller runs its own copy of the page, and so has its own client.
"""

from __future__ import annotations

import os
import pathlib
import queue
import re
import threading
import unittest
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType, SimpleNamespace
from typing import Any

from leasehold_client import Client, Lost, NotAcquired, current_hold

from tests.native._databases import connect, database
from tests.site import PATIENCE, until

CALLERS = 4


class PageTest(unittest.TestCase):
    page: str

    def setUp(self) -> None:
        self.name = uuid.uuid4().hex
        self.store = f"{os.environ['STORE']}{self.name}/"  # the URL ends with its prefix
        self.locks = self.enterContext(Client(self.store))
        self.pool = self.enterContext(ThreadPoolExecutor(CALLERS))

    def code(self, language: str) -> str:
        text = pathlib.Path(os.environ["CHECKOUT"], "docs/recipes", self.page).read_text()
        return re.search(rf"^```{language}\n(.*?)^```", text, re.S | re.M)[1]

    def load(self, changes: dict[str, str], **functions: Any) -> Any:
        code = self.code("python")
        client = f"Client({self.store!r}, response_timeout={PATIENCE})"
        for old, new in {'Client("redis://localhost")': client, **changes}.items():
            self.assertIn(old, code)
            code = code.replace(old, new)
        module = ModuleType("page")
        vars(module).update(functions)
        exec(code, vars(module))
        self.addCleanup(module.locks.close)
        return module

    def until_the_others_wait(self) -> None:
        key = current_hold().key
        until(lambda: len(self.locks.inspect(key)["waiters"]) == CALLERS - 1)

    def lose_the_lock(self) -> None:
        """Needs a short TTL, because the holder learns of the loss at its next renewal."""
        held = current_hold()
        self.locks.break_lock(held.key)
        self.assertTrue(held.lost.wait(PATIENCE))


class CacheTest(PageTest):
    page = "cache.md"

    def caller(self, options: str = f"wait={PATIENCE}") -> Callable[..., Any]:
        server = os.environ["STORE"].partition("?")[0]
        page = self.load({"redis://localhost": server, "wait=10, max_hold=60": options})
        self.addCleanup(page.cache.close)
        return lambda build: page.cached(self.name, build)

    def test_one_waiter_rebuilds_after_a_failure(self) -> None:
        builds = []

        def build() -> int:
            builds.append(None)
            if len(builds) == 1:
                self.until_the_others_wait()
                raise ConnectionError
            return len(builds)

        calls = [self.pool.submit(self.caller(), build) for _ in range(CALLERS)]
        ends = [type(it.exception()) if it.exception() else it.result() for it in calls]
        self.assertCountEqual(ends, [ConnectionError] + [2] * (CALLERS - 1))

    def test_a_waiter_that_gives_up_builds_nothing(self) -> None:
        with self.locks.lock(f"rebuilds/{self.name}"):
            self.assertRaises(NotAcquired, self.caller("wait=0"), self.fail)

    def test_a_lost_holder_stores_nothing(self) -> None:
        self.assertIsNone(self.caller("ttl=3")(self.lose_the_lock))
        self.assertEqual(self.caller()(lambda: "new"), "new")


class TokenTest(PageTest):
    page = "token.md"

    def setUp(self) -> None:
        super().setUp()
        self.sent: list[str] = []
        self.database = self.enterContext(database("postgres"))
        self.db = self.enterContext(connect("postgres", self.database))
        self.db.execute(self.code("sql"))
        self.db.execute("INSERT INTO tokens VALUES ('ann', 'a0', 'r0', now())")

    def call(self, before_answer: Callable[[], object], options: str = f"wait={PATIENCE}") -> str:
        def ask_provider(refresh: str, **_: float) -> dict[str, Any]:
            self.sent.append(refresh)
            if self.sent != ["r0"]:
                raise PermissionError("invalid_grant")
            before_answer()
            return {"access_token": "a1", "refresh_token": "r1", "expires_in": 3600}

        page = self.load({"wait=40": options}, ask_provider=ask_provider)
        with connect("postgres", self.database) as db:
            return page.access_token(db, "ann")

    def saved(self) -> str:
        return self.db.execute("SELECT refresh FROM tokens").fetchone()[0]

    def test_all_callers_share_one_refresh(self) -> None:
        tokens = list(self.pool.map(self.call, [self.until_the_others_wait] * CALLERS))
        self.assertEqual((tokens, self.sent, self.saved()), (["a1"] * CALLERS, ["r0"], "r1"))

    def test_a_loss_repeats_the_token_but_keeps_the_answer(self) -> None:
        def be_overtaken() -> None:
            self.lose_the_lock()
            self.assertRaises(PermissionError, self.pool.submit(self.call, self.fail).result)

        self.assertRaises(Lost, self.call, be_overtaken, "ttl=9")
        self.assertEqual((self.call(self.fail), self.sent), ("a1", ["r0", "r0"]))

    def test_a_late_save_keeps_a_newer_login(self) -> None:
        self.call(lambda: self.db.execute("UPDATE tokens SET refresh = 'login'"))
        self.assertEqual(self.saved(), "login")


class WorkerIdTest(PageTest):
    page = "worker-id.md"

    def worker(self, serve: Callable[[Any], object], members: int, options: str = "wait=0") -> Any:
        changes = {"range(1024)": f"range({members})", "= 2.0": "= 0.01", "wait=0": options}
        return self.load(changes, serve=serve)

    def test_workers_and_their_successor_make_distinct_ids(self) -> None:
        made: queue.Queue[list[int]] = queue.Queue()
        stop = threading.Event()

        def serve(ids: Any) -> None:
            made.put([ids.next_id() for _ in range(1000)])
            stop.wait(PATIENCE)

        workers = [self.pool.submit(self.worker(serve, CALLERS).main) for _ in range(CALLERS)]
        ids = {it for _ in workers for it in made.get(timeout=PATIENCE)}
        self.assertEqual({it >> 12 & 1023 for it in ids}, set(range(CALLERS)))
        self.assertRaises(NotAcquired, self.worker(serve, CALLERS).main)
        stop.set()
        for worker in workers:
            worker.result()
        self.worker(serve, CALLERS).main()
        self.assertEqual(len(ids.union(made.get_nowait())), (CALLERS + 1) * 1000)

    def test_a_pause_at_the_clock_gives_no_id_after_a_loss(self) -> None:
        def late_clock() -> int:
            self.lose_the_lock()
            return page.EPOCH_MS * 1_000_000

        def serve(ids: Any) -> None:
            page.time = SimpleNamespace(time_ns=late_clock)
            made.append(ids.next_id())

        made: list[int] = []
        page = self.worker(serve, 1, "ttl=3")
        self.assertRaises(Lost, page.main)
        self.assertEqual(made, [])

    def test_a_full_counter_waits_and_an_earlier_time_fails(self) -> None:
        def serve(ids: Any) -> None:
            times = ((page.EPOCH_MS + it) * 1_000_000 for it in [1] * 4100 + [2, 1])
            page.time = SimpleNamespace(time_ns=lambda: next(times))
            made = [ids.next_id() - (ids.worker << 12) for _ in range(4097)]
            self.assertEqual(made, [*range(1 << 22, (1 << 22) + 4096), 2 << 22])
            self.assertRaisesRegex(RuntimeError, "set back", ids.next_id)

        page = self.worker(serve, 1024)
        page.main()
