"""The recipes of docs/recipes, as the pages have them, with the real packages."""

import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from tests.site import PATIENCE, program, until

# The functions that the pages leave to the reader. Two at a time would fail to make the folder.
WORK = """
import os, time
def work(*words):
    os.mkdir("inside")
    time.sleep(0.05)
    os.rmdir("inside")
    with open("done", "a") as done:
        print(os.getpid(), *words, file=done)
send_invoice = write_report = work
async def charge(*words):
    import asyncio
    await asyncio.to_thread(work, *words)
"""


class RecipesTest(unittest.TestCase):
    def prepare(self, page, module, store=None):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        text = pathlib.Path(os.environ["CHECKOUT"], "docs/recipes", page).read_text()
        store = store or f"sqlite:{self.folder}/locks.db"
        broker = os.environ["STORE"].partition("?")[0]
        text = text.replace('Client("redis://localhost")', f"Client({store!r})")
        text = text.replace("redis://localhost", broker).replace("3600", "2")
        # The parent uses its client before it forks.
        used = "\nlocks.acquire('parent').release()\n"
        first, *others = re.findall(r"^```python\n(.*?)^```", text, re.S | re.M)
        (self.folder / f"{module}.py").write_text(WORK + first + used)
        for other in others:
            (self.folder / "gunicorn.conf.py").write_text(other)
        return re.search(r"^```sh\n(.*)\n", text, re.M)[1].split()

    def start(self, command, **options):
        command = ["setpriv", "--pdeathsig", "KILL", sys.executable, "-m", *command]
        process = subprocess.Popen(command, cwd=self.folder, stdout=sys.stderr, **options)
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.terminate)

    def listen(self):
        server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(server.close)
        return server.fileno(), f"http://127.0.0.1:{server.getsockname()[1]}"

    def done(self, count):
        file = self.folder / "done"
        until(lambda: file.exists() and file.read_text().count("\n") >= count)
        return [line.split() for line in file.read_text().splitlines()]

    def test_celery_works_on_one_invoice_at_a_time(self):
        self.start([*self.prepare("celery.md", "tasks"), "--without-mingle", "--without-gossip"])
        sent = program("import tasks\nfor _ in range(8): tasks.send.delay(42)", cwd=self.folder)
        self.assertEqual(sent.returncode, 0, sent.stderr)
        fences = [int(line[2]) for line in self.done(8)]
        self.assertEqual(fences, sorted(set(fences)))

    def test_the_workers_of_gunicorn_run_a_job_once(self):
        fd, address = self.listen()
        command = self.prepare("gunicorn.md", "web", os.environ["STORE"])
        self.start([*command, "--bind", f"fd://{fd}", "--no-control-socket"], pass_fds=[fd])
        self.assertEqual(self.get(address), b"ok")
        self.done(3)
        times = (self.folder / "done").read_text().splitlines()
        periods = [int(line.split()[1]) // 2_000_000 for line in times]  # a fence is the clock
        self.assertEqual(len(set(periods)), len(periods))

    def test_fastapi_charges_one_account_at_a_time(self):
        fd, address = self.listen()
        self.start([*self.prepare("fastapi.md", "api"), "--fd", str(fd)], pass_fds=[fd])
        with ThreadPoolExecutor(6) as pool:
            list(pool.map(self.get, [f"{address}/accounts/7/charges"] * 6, [b""] * 6))
        self.assertEqual(len(self.done(6)), 6)

    def get(self, address, data=None):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(address, data, PATIENCE) as answer:
            return answer.read()
