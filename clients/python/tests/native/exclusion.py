"""Python, Node, Rust and `leasehold run` want one key, under kills and pauses.

Each holder appends its fence to a file when it begins and when it ends. A holder that was paused
may write late. So the rule is: no two holders overlap unless the earlier one was paused, and the
fences of all others grow.
"""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

from tests.site import PATIENCE

PYTHON = """
import os, sys, time
from leasehold_client import Client, Lost
client, log = Client(sys.argv[1]), os.open("log", os.O_WRONLY | os.O_APPEND)
while True:
    try:
        with client.lock("one", ttl=2.0) as held:
            os.write(log, b"in %s %d\\n" % (sys.argv[2].encode(), held.fence))
            time.sleep(0.02)
            held.check()
            os.write(log, b"out %s %d\\n" % (sys.argv[2].encode(), held.fence))
    except Lost:
        pass
"""
WORK = "echo in $0 $LEASEHOLD_FENCE >>log; sleep 0.02; echo out $0 $LEASEHOLD_FENCE >>log"
RUN = 'while :; do "$LEASEHOLD" run -q --store "$1" --ttl 2s one -- sh -c "$0" "$2"; done'
NODE = """
const [client, store, name] = process.argv.slice(1);
const { Client, Lost } = require(client);
const locks = new Client(store);
const say = (word, held) => require("fs").appendFileSync("log", `${word} ${name} ${held.fence}\\n`);
async function work(held) {
  say("in", held);
  await new Promise((done) => setTimeout(done, 20));
  held.check();
  say("out", held);
}
(async () => {
  for (;;) {
    await locks.withLock("one", work, { ttl: 2000 }).catch((error) => {
      if (!(error instanceof Lost)) throw error;
    });
  }
})();
"""
CHECKOUT, BUILT = pathlib.Path(os.environ["CHECKOUT"]), pathlib.Path(os.environ["BUILT"])
KINDS = {
    "python": [sys.executable, "-c", PYTHON],
    "node": ["node", "-e", NODE, CHECKOUT / "clients/node/src/index.cjs"],
    "rust": [BUILT / "exclusion-worker"],
    "run": ["sh", "-c", RUN, WORK],
}


class ExclusionTest(unittest.TestCase):
    def start(self, kind, store, folder):
        self.count += 1
        name = f"{kind}-{self.count}"
        command = [*KINDS[kind], store, name]
        env = {**os.environ, "NODE_PATH": folder}
        process = subprocess.Popen(command, cwd=folder, env=env, start_new_session=True)
        self.addCleanup(self.kill, process)
        return name, process

    def kill(self, process):
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def test_holders_never_overlap(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        log, self.count, store = pathlib.Path(folder.name, "log"), 0, os.environ["STORE"]
        log.touch()
        shutil.copy(BUILT / "libleasehold_node.so", log.with_name("leasehold-client-native.node"))
        workers = dict(self.start(kind, store, folder.name) for kind in [*KINDS] * 2)
        pauses = []

        def holder(kind):
            """Waits until a worker of this kind begins."""
            seen, end = log.stat().st_size, time.monotonic() + PATIENCE
            while time.monotonic() < end:
                for line in log.read_text()[seen:].splitlines():
                    if line.startswith(f"in {kind}-") and line.split()[1] in workers:
                        return line.split()[1]
                time.sleep(0.003)
            self.fail(f"{kind} does not get the lock")

        faults = [(kind, fault) for kind in KINDS for fault in ("kill", "pause")]
        for kind, fault in random.sample(faults, len(faults)):
            name = holder(kind)
            if fault == "pause":
                os.killpg(workers[name].pid, signal.SIGSTOP)
                time.sleep(2.5)  # longer than the lease
                pauses.append((name, len(log.read_text().splitlines())))
                os.killpg(workers[name].pid, signal.SIGCONT)
            else:
                self.kill(workers.pop(name))
                workers.update([self.start(kind, store, folder.name)])
        for kind in KINDS:
            holder(kind)
        for process in workers.values():
            self.kill(process)
        lines = [line.split() for line in log.read_text().splitlines()]
        paused = set()
        for name, at in pauses:
            # The pause may have come between a grant and its first line.
            paused.update([line[2] for line in lines[:at] if line[1] == name][-1:])
            paused.update([line[2] for line in lines[at:] if line[1] == name][:1])
        fences = [int(fence) for _, _, fence in lines if fence not in paused]
        self.assertEqual(fences, sorted(fences), "a holder wrote after a later one had begun")
        begun = [fence for word, _, fence in lines if word == "in"]
        self.assertEqual(len(begun), len(set(begun)))
