"""The processes, the proxy and the key of one case."""

import contextlib
import itertools
import json
import os
import pathlib
import subprocess
import time

from proxy import Proxy

PROGRAM = os.environ["LEASEHOLD_PROGRAM"]
PATIENCE = 90.0  # seconds, on a busy machine
TIED = ["setpriv", "--pdeathsig", "KILL"]
#: Twins have the same host name and process id, as containers can.
TWIN = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
NUMBERS = itertools.count()


def eventually(is_so, what):
    end = time.monotonic() + PATIENCE
    while not is_so():
        assert time.monotonic() < end, f"timed out waiting for {what}"
        time.sleep(0.25)


class Process:
    """A runner or a `leasehold` process, whose work prints "began"."""

    def __init__(self, command, stem):
        self.output, self.flag = stem.with_suffix(".out"), stem.with_suffix(".go")
        environment = {**os.environ, "FLAG": str(self.flag), "NO_PROXY": "*"}
        with self.output.open("w") as output, stem.with_suffix(".err").open("w") as errors:
            self.popen = subprocess.Popen(command, stdout=output, stderr=errors, env=environment)

    def lines(self):
        return self.output.read_text().splitlines()

    def has_ended(self):
        return self.popen.poll() is not None

    def began(self):
        eventually(lambda: self.has_ended() or "began" in self.lines(), "the work")
        assert "began" in self.lines(), f"the work did not begin: {self.lines()}"
        return self

    def finish(self):
        """Lets work that waits return."""
        self.flag.touch()
        return self

    def outcome(self):
        eventually(self.has_ended, "the end of a process")
        lines = self.lines() or ["no output"]
        return lines[-1] if lines[-1] != "ok" else "ran" if "began" in lines else "done"

    def kill(self):
        self.popen.kill()
        self.popen.wait()


class Scene(contextlib.ExitStack):
    RETURNS = "echo began"
    WAITS = 'echo began; until [ -e "$FLAG" ]; do sleep 0.2; done'

    def __init__(self, store, gateway_port, runner, call):
        super().__init__()
        self.store, self.gateway_port, self.runner, self.call = store, gateway_port, runner, call
        self.key = f"faults/{os.getpid()}/{next(NUMBERS)}"
        self.folder = pathlib.Path(self.key).absolute()
        self.folder.mkdir(parents=True)
        self.direct = f"http://127.0.0.1:{gateway_port}"
        self.proxy = self.new_proxy()

    def new_proxy(self, tls=None):
        proxy = Proxy(self.gateway_port, tls)
        self.callback(proxy.close)
        return proxy

    def start(self, command):
        process = Process([*TIED, *command], self.folder / str(next(NUMBERS)))
        self.callback(process.kill)
        return process

    def client(self, work=RETURNS, *, via=None, around=(), ttl=60, wait=0, **options):
        """Starts the client under test, by default through the proxy."""
        options = json.dumps({"ttl": ttl, "wait": wait, **options})
        arguments = [via or self.proxy.url, self.call, self.key, work, options]
        return self.start([*around, *self.runner, *arguments])

    def command(self, *arguments):
        """A command that connects to the store directly."""
        return [PROGRAM, "-q", f"--store={self.store}", *arguments]

    def leasehold(self, *arguments):
        return subprocess.run(self.command(*arguments), capture_output=True, timeout=PATIENCE)

    def rival(self, *arguments):
        """Holds a key, by default with a plain lock, until `finish` is called."""
        arguments = arguments or ("run", self.key)
        return self.start(self.command(*arguments, "--", "sh", "-c", self.WAITS)).began()

    def line(self):
        return json.loads(self.leasehold("inspect", self.key, "--json").stdout)

    def until_waiting(self, key=None):
        """Waits until a waiter has been in the queue for long enough to know its place."""

        def is_queued():
            line = json.loads(self.leasehold("inspect", key or self.key, "--json").stdout)
            return any(waiter["age_ms"] > 3000 for waiter in line["waiters"])

        eventually(is_queued, "a waiter")

    def errors(self):
        return "".join(path.read_text() for path in sorted(self.folder.glob("*.err")))
