"""The client and its engine on each system. ../../check-platform.sh runs these tests."""

import asyncio
import gc
import multiprocessing
import os
import pathlib
import re
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import unittest
import uuid
import weakref
from collections.abc import Callable
from unittest import mock

import leasehold_native
from leasehold_client import Client, Lost, NotAcquired, Stale, Unavailable, system, write_fenced

from tests.site import PATIENCE, STALL, in_thread, kept_port, program, until

STORE, GATEWAY = os.environ["STORE"], os.environ["GATEWAY"]
HOLDER = """
import sys, leasehold_client
print(leasehold_client.Client.default().acquire(sys.argv[1], ttl=3600.0).fence, flush=True)
sys.stdin.read()
"""


def new_key() -> str:
    return f"python/{uuid.uuid4()}"


def patient(address: str) -> Client:
    return Client(address, response_timeout=5 * STALL)


def count_up(client: Client, key: str, file: pathlib.Path) -> None:
    for _ in range(25):
        with client.lock(key):
            file.write_text(str(int(file.read_text()) + 1))


class SystemsTest(unittest.TestCase):
    def folder(self) -> pathlib.Path:
        """The script deletes it. Windows would refuse while the engine has its files open."""
        return pathlib.Path(tempfile.mkdtemp(" \u00e4", dir="."))

    def test_the_first_example_runs(self) -> None:
        text = pathlib.Path("README.md").read_text("utf-8")
        example = re.findall(r"^```python\n(.*?)^```", text, re.S | re.M)[0]
        self.assertIn("redis://localhost", example)
        sent: list[int] = []
        exec(example.replace("redis://localhost", STORE), {"pages": [1, 2], "send": sent.append})
        self.assertEqual(sent, [1, 2])

    def test_a_killed_holder_frees_the_default_store(self) -> None:
        client, key = Client.default(), new_key()
        command, pipe = [sys.executable, "-c", HOLDER, key], subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe) as holder:
            fence = int(holder.stdout.readline())
            self.assertRaises(NotAcquired, client.acquire, key, wait=0.2)
            holder.kill()
            with client.lock(key, wait=PATIENCE) as held:
                self.assertGreater(held.fence, fence)

    def test_spawned_workers_exclude_each_other_beside_sqlite3(self) -> None:
        folder = self.folder().resolve()
        client, counter = patient(f"sqlite:{folder / 'locks.db'}"), folder / "counter"
        counter.write_text("0")
        with client.lock("kept") as kept:
            second = sqlite3.connect(folder / "locks.db", timeout=PATIENCE)
            self.assertTrue(second.execute("SELECT * FROM sqlite_master").fetchall())
            second.close()
            with multiprocessing.get_context("spawn").Pool(3) as pool:
                pool.starmap_async(count_up, [(client, "k", counter)] * 4).get(2 * PATIENCE)
            kept.check()
        self.assertEqual(counter.read_text(), "100")

    def test_a_fenced_file_refuses_a_stale_writer(self) -> None:
        file = self.folder() / "report.csv"
        write_fenced(file, 1, "one")
        write_fenced(file, 3, "three")
        self.assertRaises(Stale, write_fenced, file, 2, "two")
        self.assertEqual(file.read_text(), "three")

    def test_tasks_take_turns_and_hear_of_a_loss_in_each_loop(self) -> None:
        async def play(address: str) -> weakref.ref[asyncio.AbstractEventLoop]:
            client, key, inside = patient(address), new_key(), []

            async def work() -> None:
                async with client.lock(key) as held:
                    inside.append(held.fence)
                    await asyncio.sleep(0.005)
                    self.assertEqual(inside.pop(), held.fence)
                    self.assertEqual(inside, [])

            await asyncio.gather(*[work() for _ in range(20)])
            with self.assertRaises(Lost):
                async with client.lock(key, ttl=9.0):
                    in_thread(patient(STORE).break_lock, key)
                    await asyncio.Event().wait()
            self.assertEqual(asyncio.all_tasks(), {asyncio.current_task()})
            return weakref.ref(asyncio.get_running_loop())

        # The first is the proactor loop on Windows.
        for make in (asyncio.new_event_loop, asyncio.SelectorEventLoop):
            for address in (STORE, GATEWAY):
                with self.subTest(make=make, address=address):
                    loop = make()
                    kept = loop.run_until_complete(self.within(play(address)))
                    loop.close()
                    del loop
                    until(lambda kept=kept: gc.collect() >= 0 and kept() is None)

    @staticmethod
    async def within(work: object) -> object:
        timer = asyncio.get_running_loop().call_later(PATIENCE, asyncio.current_task().cancel)
        try:
            return await work
        finally:
            timer.cancel()

    def test_ctrl_c_ends_each_kind_of_wait(self) -> None:
        key = new_key()
        mutex = patient(STORE).mutex(key)
        self.assertTrue(in_thread(mutex.acquire).result(PATIENCE))
        self.assertFalse(mutex.acquire(timeout=0.2))
        waits: list[Callable[[], object]] = [
            lambda: patient(STORE).acquire(key),
            lambda: patient(GATEWAY).acquire(key),
            mutex.acquire,
        ]
        self.addCleanup(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
        signal.signal(signal.SIGINT, signal.default_int_handler)
        for wait in waits:
            threading.Timer(1.0, self.press_ctrl_c).start()
            self.assertRaises(KeyboardInterrupt, wait)
        mutex.release()
        self.assertTrue(mutex.acquire(timeout=PATIENCE))
        mutex.release()

    @staticmethod
    def press_ctrl_c() -> None:
        if system.WINDOWS:  # the handler runs on a new thread there
            signal.raise_signal(signal.SIGINT)
        else:
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    def test_an_exit_counts_as_the_system_reports_it(self) -> None:
        code = """if True:
            import signal, sys, leasehold_client
            with leasehold_client.Client(sys.argv[1]).begin(sys.argv[2], version="1"):
                if sys.argv[3] == "signal":
                    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
                    signal.raise_signal(signal.SIGTERM)
                sys.exit(256)
        """
        for how, state in [("signal", "interrupted"), ("256", None)]:
            key = new_key()
            ended = program(code, STORE, key, how)
            self.assertEqual(ended.stderr, "")
            state = state or ("failed" if ended.returncode else "succeeded")
            self.assertEqual(patient(STORE).jobs(key)[0]["state"], state)

    def test_a_refused_connection_is_named(self) -> None:
        with self.assertRaisesRegex(Unavailable, "(?i)refused|timed ?out"):
            patient(f"http://127.0.0.1:{kept_port()}").acquire("k", wait=0)

    def test_a_copy_of_the_engine_has_its_own_state(self) -> None:
        patient(STORE).acquire(new_key()).release()
        self.assertEqual(leasehold_native.module().works_in(), os.getpid())
        self.assertEqual([leasehold_native._load_copy().works_in() for _ in range(2)], [0, 0])

    def test_select_takes_any_number_of_sockets(self) -> None:
        self.assertEqual(system.select_sockets([], 0.001), set())
        # macOS allows only 256 files at first.
        most = system.MOST_SELECTED if system.WINDOWS else 20
        sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(most + 2)]
        self.addCleanup(lambda: [each.close() for each in sockets])
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        sockets[0].sendto(b"!", sockets[-1].getsockname())
        wanted = [(each.fileno(), False) for each in sockets]
        with mock.patch.object(system, "MOST_SELECTED", most):
            until(lambda: system.select_sockets(wanted, 0.01) == {wanted[-1][0]})
            sockets[1].close()
            self.assertIn(wanted[1][0], system.select_sockets(wanted, 0.01))

    if not system.WINDOWS:

        def test_a_python_without_clock_gettime_reads_the_clock(self) -> None:
            """The number of macOS's clock is that of CLOCK_MONOTONIC_COARSE on Linux."""
            code = """if True:
                import time
                real = time.clock_gettime
                for name in ("clock_gettime", "CLOCK_BOOTTIME", "CLOCK_MONOTONIC"):
                    vars(time).pop(name, None)
                from leasehold_client.system import now
                assert real(6) - 1e-6 <= now() <= real(6) + 1e-6
            """
            self.assertEqual(program(code).stderr, "")

        def test_a_forked_child_keeps_no_hold_of_its_killed_parent(self) -> None:
            code = """if True:
                import os, sys, warnings, leasehold_client
                warnings.simplefilter("ignore")
                client = leasehold_client.Client.default()
                client.acquire(sys.argv[1], ttl=3600.0)
                if os.fork() == 0:
                    print(client.acquire(sys.argv[1] + "/child").release(), flush=True)
                sys.stdin.read()
            """
            key, pipe = new_key(), subprocess.PIPE
            with subprocess.Popen([sys.executable, "-c", code, key], stdin=pipe, stdout=pipe) as it:
                self.assertEqual(it.stdout.readline(), b"True\n")
                self.assertRaises(NotAcquired, Client.default().acquire, key, wait=0.2)
                it.kill()
                self.assertTrue(Client.default().acquire(key, wait=PATIENCE).release())
