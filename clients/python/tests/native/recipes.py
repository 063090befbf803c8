"""The recipes of docs/recipes, as the pages have them, with the real packages.

A short TTL would not outlast a stall. So the tests keep the TTL, and break the lease of a dead
process in place of waiting for its end.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from leasehold_client import Client

from tests.site import PATIENCE, program, until

# The functions that the pages leave to the reader. The file NAME.plan has a word for each try.
WORK = f"""
import asyncio, concurrent.futures, os, pathlib, signal, time

def note(file, *words):
    with open(file, "a") as lines:
        lines.write(" ".join(map(str, words)) + "\\n")

def work(name, fence):
    plan, begun = pathlib.Path(f"{{name}}.plan"), pathlib.Path(f"{{name}}.begun")
    steps = plan.read_text().split() if plan.exists() else []
    note(begun, fence, os.getpid())
    step = steps[begun.read_text().count("\\n") - 1 :][:1]
    if step == ["die"]:
        os.kill(os.getpid(), signal.SIGKILL)
    if step == ["fail"]:
        raise ConnectionError
    if step == ["exceed"]:  # the signal of Celery's soft time limit
        signal.raise_signal(signal.SIGUSR1)
    end = time.monotonic() + {2 * PATIENCE}
    while step == ["stay"] and plan.exists() and time.monotonic() < end:
        time.sleep(0.01)
    os.mkdir(f"{{name}}.inside")  # two at a time would fail here
    time.sleep(0.05)
    os.rmdir(f"{{name}}.inside")
    note(f"{{name}}.done", fence)
    return fence

send_invoice = mail_receipt = sync_account = work

def write_report(fence):
    work("report", fence)
    with concurrent.futures.ThreadPoolExecutor() as pool:  # it fails while Python shuts down
        pool.submit(int)

async def charge(name, fence, **_):
    return await asyncio.to_thread(work, name, fence)
"""

# Each test has its own queue, and sees how each task ended and how often the work was done by then.
CELERY = """
from celery.signals import task_postrun, task_prerun

app.conf.task_default_queue = os.getcwd()

@task_prerun.connect
def started(args, **_):
    note(f"{args[0]}.started")

@task_postrun.connect
def ended(args, state, retval, **_):
    done = pathlib.Path(f"{args[0]}.done")
    count = done.read_text().count("\\n") if done.exists() else 0
    if state == "SUCCESS":
        note(f"{args[0]}.results", retval)
    note(f"{args[0]}.ended", type(retval).__name__ if state == "FAILURE" else state, count)
"""

YEAR = 365 * 86400  # a period that does not end during a test


class RecipeTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.addCleanup(lambda: print(*self.lines("log"), sep="\n", file=sys.stderr))
        self.store = f"{os.environ['STORE']}{self.folder.name}/"  # the URL ends with its prefix
        self.locks = Client(self.store)
        self.addCleanup(self.locks.close)

    def prepare(self, page: str, module: str, changes: dict[str, str], more: str = "") -> list[str]:
        """Writes the code of a page into the folder, and returns its command."""
        text = pathlib.Path(os.environ["CHECKOUT"], "docs/recipes", page).read_text()
        text = text.replace('Client("redis://localhost")', f"Client({self.store!r})")
        text = text.replace("redis://localhost", os.environ["STORE"].partition("?")[0])
        for old, new in changes.items():
            self.assertIn(old, text)
            text = text.replace(old, new)
        # The parent uses its client before it forks.
        used = "\nlocks.acquire('parent').release()\n"
        first, *others = re.findall(r"^```python\n(.*?)^```", text, re.S | re.M)
        (self.folder / f"{module}.py").write_text(WORK + first + used + more)
        for other in others:
            (self.folder / "gunicorn.conf.py").write_text(other)
        return re.search(r"^```sh\n(.*)\n", text, re.M)[1].split()

    def start(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        command = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-m", *command]
        with open(self.folder / "log", "a") as log:
            process = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log, **options)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.terminate)
        self.addCleanup(self.go_on)
        return process

    def serve(self, command: list[str]) -> subprocess.Popen[bytes]:
        """Starts a server. `{fd}` in its command stands for its socket."""
        with socket.create_server(("127.0.0.1", 0)) as server:
            self.address, fd = server.getsockname(), server.fileno()
            return self.start([word.format(fd=fd) for word in command], pass_fds=[fd])

    def get(self, path: str, data: bytes | None = None, key: str = "") -> bytes:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        url = f"http://127.0.0.1:{self.address[1]}{path}"
        headers = {"Content-Type": "application/json", "Idempotency-Key": key or str(uuid.uuid4())}
        with direct.open(urllib.request.Request(url, data, headers), timeout=PATIENCE) as answer:
            return answer.read()

    def plan(self, name: str, steps: str) -> None:
        (self.folder / f"{name}.plan").write_text(steps)

    def go_on(self) -> None:
        """Ends each step `stay`."""
        for plan in self.folder.glob("*.plan"):
            plan.unlink()

    def lines(self, name: str, at_least: int = 0) -> list[str]:
        file = self.folder / name
        file.touch()
        until(lambda: file.read_text().count("\n") >= at_least)
        return file.read_text().splitlines()

    def logged(self, text: str) -> None:
        until(lambda: any(text in line for line in self.lines("log")))

    def end_first_lease(self, key: str, name: str) -> None:
        self.locks.break_lock(key, fence=int(self.lines(f"{name}.begun", 1)[0].split()[0]))


class CeleryTest(RecipeTest):
    def worker(self, changes: dict[str, str] | None = None) -> subprocess.Popen[bytes]:
        changes = {"retry_backoff=True": "default_retry_delay=0.05", **(changes or {})}
        command = self.prepare("celery.md", "tasks", changes, CELERY)
        command += ["--without-mingle", "--without-gossip"]
        return self.start(command, start_new_session=True)

    def call(self, task: str, *names: str) -> None:
        code = f"import tasks\nfor name in {names}: tasks.{task}.delay(name)"
        sent = program(code, cwd=self.folder)
        self.assertEqual(sent.returncode, 0, sent.stderr)

    def ends(self, name: str, count: int = 1) -> list[str]:
        """Waits for the last try of so many tasks. An interrupted try has the state None."""

        def ends() -> list[str]:
            lines = self.lines(f"{name}.ended")
            return [line for line in lines if line.split()[0] not in ("RETRY", "None")]

        until(lambda: len(ends()) >= count)
        return ends()

    def test_tasks_wait_for_the_lock_through_many_retries(self) -> None:
        self.store = f"sqlite:{self.folder}/locks.db"
        with contextlib.closing(Client(self.store)) as locks, locks.lock("invoices/42"):
            self.worker({"wait=30": "wait=0.05"})
            self.call("send", *["42"] * 4)
            self.assertEqual(set(self.lines("42.ended", 4 * 4)), {"RETRY 0"})
        self.ends("42", 4)
        fences = [int(line) for line in self.lines("42.done")]
        self.assertEqual((len(fences), fences), (4, sorted(set(fences))))

    def test_a_task_succeeds_only_with_its_work_done_once(self) -> None:
        plans = {"killed": "die", "failed": "fail", "slow": "exceed", "twice": "stay"}
        for name, steps in {**plans, "hopeless": "fail fail fail"}.items():
            self.plan(name, steps)
        self.worker({"retries=5": "retries=1"})
        self.call("mail", "killed", "failed", "slow", "hopeless")
        self.lines("killed.started", 2)
        self.end_first_lease("receipts/killed", "killed")
        for name in ("killed", "failed", "slow"):
            with self.subTest(name):
                self.assertEqual(self.ends(name), ["SUCCESS 1"])
                self.assertEqual(len(self.lines(f"{name}.begun")), 2)
        with self.subTest("hopeless"):
            self.assertEqual(self.ends("hopeless"), ["ConnectionError 0"])
        self.call("mail", "twice", "twice")
        self.lines("twice.begun", 1)
        self.lines("twice.started", 2)
        self.go_on()
        self.assertEqual(self.ends("twice", 2), ["SUCCESS 1"] * 2)
        self.assertEqual(self.lines("twice.results"), self.lines("twice.done") * 2)

    def test_a_duplicate_is_skipped_while_the_first_runs(self) -> None:
        self.plan("42", "stay")
        self.worker()
        self.call("sync", "42", "42")
        self.assertEqual(self.lines("42.results", 1), ["skipped"])
        self.lines("42.begun", 1)
        self.go_on()
        self.assertEqual(self.lines("42.results", 2)[1:], self.lines("42.done"))

    def test_a_task_comes_again_after_a_kill_of_its_worker(self) -> None:
        self.plan("42", "stay")
        worker = self.worker()
        self.call("mail", "42")
        self.lines("42.begun", 1)
        os.killpg(worker.pid, signal.SIGKILL)
        worker.wait(PATIENCE)
        soon = 'broker_transport_options={"visibility_timeout": 0.01}, task_acks_late'
        self.worker({"task_acks_late": soon})
        self.lines("42.started", 2)
        self.assertEqual(self.lines("42.ended"), [])
        self.end_first_lease("receipts/42", "42")
        self.ends("42")
        self.call("mail", "42")
        self.assertEqual(set(self.ends("42", 2)), {"SUCCESS 1"})
        self.assertEqual(set(self.lines("42.results")), set(self.lines("42.done")))
        self.assertEqual(len(self.lines("42.begun")), 2)

    def test_a_cold_and_a_warm_shutdown_lose_no_task(self) -> None:
        self.plan("42", "stay stay")
        worker = self.worker()
        self.call("mail", "42")
        self.lines("42.begun", 1)
        worker.send_signal(signal.SIGQUIT)
        worker.wait(PATIENCE)
        self.end_first_lease("receipts/42", "42")  # Celery may kill a process that ends slowly
        worker = self.worker()
        self.lines("42.begun", 2)
        worker.terminate()
        self.logged("Warm shutdown")
        self.go_on()
        self.assertEqual(worker.wait(PATIENCE), 0)
        self.assertEqual(self.ends("42"), ["SUCCESS 1"])


class GunicornTest(RecipeTest):
    def server(self, every: int, interval: float) -> subprocess.Popen[bytes]:
        changes = {"every=3600": f"every={every}", "seconds=300": f"seconds={interval}"}
        command = self.prepare("gunicorn.md", "web", changes)
        return self.serve([*command, "--bind", "fd://{fd}", "--no-control-socket"])

    def assert_done(self, tries: int) -> None:
        self.lines("report.done", 1)
        self.assertIsNone(self.locks.begin("report", every=YEAR, wait=PATIENCE))
        self.assertEqual(len(self.lines("report.begun")), tries)
        self.assertEqual(len(self.lines("report.done")), 1)

    def test_the_workers_run_a_job_once_in_each_period(self) -> None:
        self.server(2, 0.5)
        self.assertEqual(self.get("/"), b"ok")
        fences = self.lines("report.done", 3)
        periods = [int(fence) // 2_000_000 for fence in fences]  # a fence is the clock
        self.assertEqual(len(set(periods)), len(periods))

    def test_a_later_call_works_after_a_kill_and_a_failure(self) -> None:
        self.plan("report", "die fail")
        self.server(YEAR, 0.2)
        self.logged("SIGKILL")
        self.end_first_lease("report", "report")
        self.assert_done(3)

    def stop_in_the_job(self, number: int) -> None:
        self.plan("report", "stay")
        server = self.server(YEAR, 300)  # only the call at the start comes in time
        worker = self.lines("report.begun", 1)[0].split()[1]
        self.get("/")
        server.send_signal(number)
        self.logged(f"Worker exiting (pid: {worker})")
        self.go_on()
        self.assert_done(1)

    def test_a_job_ends_well_after_term(self) -> None:
        self.stop_in_the_job(signal.SIGTERM)

    def test_a_job_ends_well_after_hup(self) -> None:
        self.stop_in_the_job(signal.SIGHUP)


class FastApiTest(RecipeTest):
    def server(self) -> subprocess.Popen[bytes]:
        command = self.prepare("fastapi.md", "api", {"wait=10": f"wait={PATIENCE}"})
        return self.serve([*command, "--fd", "{fd}"])

    def test_one_account_has_one_charge_at_a_time(self) -> None:
        self.store = f"sqlite:{self.folder}/locks.db"
        self.server()
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(self.get, ["/accounts/7/charges"] * 6, [b""] * 6))
        self.assertEqual(len(self.lines("7.done")), 6)

    def test_a_retry_after_a_disconnect_charges_once(self) -> None:
        self.plan("7", "stay")
        self.server()
        key = self.disconnect_in_a_charge()
        with ThreadPoolExecutor() as pool:
            retry = pool.submit(self.get, "/accounts/7/charges", b"", key)
            until(lambda: self.locks.inspect("accounts/7")["waiters"])
            self.go_on()
            self.assertEqual([str(json.loads(retry.result())["charge"])], self.lines("7.done"))
        self.assertEqual(len(self.lines("7.begun")), 1)

    def disconnect_in_a_charge(self) -> str:
        with socket.create_connection(self.address) as client:
            headers = f"Host: api\r\nIdempotency-Key: {(key := str(uuid.uuid4()))}"
            client.sendall(f"POST /accounts/7/charges HTTP/1.1\r\n{headers}\r\n\r\n".encode())
            self.lines("7.begun", 1)
        return key

    def test_charges_outlast_a_disconnect_and_a_shutdown(self) -> None:
        self.plan("7", "stay")
        server = self.server()
        self.disconnect_in_a_charge()
        with ThreadPoolExecutor() as pool:
            second = pool.submit(self.get, "/accounts/7/charges", b"")
            until(lambda: self.locks.inspect("accounts/7")["waiters"])
            server.terminate()
            self.logged("Waiting for connections to close")
            self.assertEqual(len(self.lines("7.begun")), 1)
            self.go_on()
            second.result()
        server.wait(PATIENCE)
        self.assertEqual(len(self.lines("7.done")), 2)
        self.assertFalse(self.locks.is_locked("accounts/7"))


class WebhookTest(RecipeTest):
    def server(self, field: str = "") -> subprocess.Popen[bytes]:
        client = f"Client({self.store!r}"
        patient = {client: f"{client}, response_timeout={PATIENCE}"}
        changes = {**patient, "amount: int": f"amount: int\n    {field}"}
        return self.serve([*self.prepare("webhook.md", "hooks", changes), "--fd", "{fd}"])

    def post(self, event: str, amount: int = 5) -> Any:
        """The body of a success, or the status of a refusal."""
        body = json.dumps({"id": event, "amount": amount}).encode()
        try:
            return json.loads(self.get("/webhook", body))
        except urllib.error.HTTPError as refusal:
            with refusal:
                return refusal.code

    def assert_done_once(self, event: str) -> None:
        answers = [self.post(event), self.post(event), self.post(event, 6)]
        (fence,) = self.lines(f"{event}.done")
        self.assertEqual(answers, [{"charge": int(fence)}] * 2 + [422])

    def test_copies_of_an_event_are_handled_once(self) -> None:
        self.plan("twice", "stay")
        self.plan("failed", "fail")
        self.server()
        with ThreadPoolExecutor() as pool:
            copies = [pool.submit(self.post, "twice") for _ in range(2)]
            until(lambda: any(it.done() for it in copies))
            self.assertEqual(self.post("twice", 6), 422)
            self.assertEqual(self.post("failed"), 500)
            self.go_on()
            self.assertCountEqual([it.result() for it in copies], [409, self.post("twice")])
        self.assert_done_once("twice")
        self.assert_done_once("failed")

    def test_an_event_is_handled_after_a_kill_of_the_server(self) -> None:
        self.plan("killed", "die")
        server = self.server()
        earlier = self.post("earlier")
        self.assertRaises(OSError, self.post, "killed")
        self.assertEqual(server.wait(PATIENCE), -signal.SIGKILL)
        self.server("added_by_a_deployment: int = 0")
        self.assertEqual(self.post("earlier"), earlier)
        self.assertEqual(self.post("killed"), 409)
        self.end_first_lease("webhooks/killed", "killed")
        self.assert_done_once("killed")
