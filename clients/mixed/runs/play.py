"""Plays each row of the table of runs on each front end. Arguments: TABLE STORE [WORD…]

It runs in the folder into which ../check.sh has built the runners. A runner gets the arguments
ADDRESS KEY WORK NAME=VALUE…. It prints "began" when its work begins, "heard" at the signal of a
loss, and at last the answer of its call. The options have the names of the gateway. `nested` makes
the call inside a lock of the key, and `close` lets another thread close the client during the work.
Work that throws uses the variable RUN_ERROR as its message.
"""

import contextlib
import itertools
import json
import os
import pathlib
import queue
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

PROGRAM = os.environ["LEASEHOLD_PROGRAM"]
PATIENCE = 60.0  # seconds, on a busy machine
TIED = ["setpriv", "--pdeathsig", "KILL"]
#: Milliseconds of a period that outlasts the test, and of one that ends at once.
YEARS, SECOND = 3650 * 86_400_000, 1000
KEYS = itertools.count()


def front_ends(store, gateway):
    python, node = [sys.executable, "-W", "error"], ["node", "runner.mjs"]
    java = ["java", "-XX:TieredStopAtLevel=1", "-cp", "java", "Runner"]
    return {
        "program": [*python, "protocols.py", "program", store],
        "pipe": [*python, "protocols.py", "pipe", store],
        "gateway": [*python, "protocols.py", "gateway", gateway],
        "rust-async": ["./job-runner", "async", store],
        "rust-blocking": ["./job-runner", "blocking", store],
        "python-blocking-native": [*python, "runner.py", "blocking", store],
        "python-blocking-http": [*python, "runner.py", "blocking", gateway],
        "python-async-native": [*python, "runner.py", "async", store],
        "python-async-http": [*python, "runner.py", "async", gateway],
        "node-native": [*node, store],
        "node-http": [*node, gateway],
        "java-native": [*java, store],
        "java-http": [*java, gateway],
        "go-native": ["./runner", store],
        "go-http": ["./runner", gateway],
    }


class Process:
    def __init__(self, command):
        with open("runners.log", "a") as log:  # check.sh shows it after a failure
            options = {"stdout": subprocess.PIPE, "stderr": log, "text": True}
            self.popen = subprocess.Popen([*TIED, *command], **options)
        self.lines, self.said = queue.Queue(), []
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.popen.stdout:
            for line in self.popen.stdout:
                self.lines.put(line.strip())
        self.lines.put(None)

    def until(self, wanted, patience=PATIENCE):
        """Reads up to this line. None is the end."""
        while (line := self.lines.get(timeout=patience)) != wanted:
            assert line is not None, f"it ended with {self.said}, and without {wanted!r}"
            self.said.append(line)

    def answer(self):
        self.until(None)
        return next((line for line in reversed(self.said) if line not in ("began", "heard")), "")

    def kill(self):
        self.popen.kill()
        self.popen.wait()


class Scene(contextlib.ExitStack):
    """A new key, with the program as the other hosts and as the operator."""

    def __init__(self, store, runner, call):
        super().__init__()
        self.store, self.runner, self.key = store, runner, f"runs/{next(KEYS)}/job"
        self.options = {"every_ms": YEARS} if call == "period" else {"version": "v2"}
        self.flags = ["--every", f"{YEARS}ms"] if call == "period" else ["--version", "v2"]
        if call == "migration":
            self.options["migration"] = "true"

    def command(self, verb, *arguments):
        return [PROGRAM, "-q", "--store", self.store, verb, self.key, *arguments]

    def leasehold(self, verb, *arguments):
        command = self.command(verb, *arguments)
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)

    def start(self, command):
        process = Process(command)
        self.callback(process.kill)
        return process

    def other_host(self, script, *flags):
        host = self.start(self.command("once", *self.flags, *flags, "--", "sh", "-c", script))
        host.until("began")
        return host

    def ask(self, work, around=()):
        options = [f"{name}={value}" for name, value in self.options.items()]
        return self.start([*around, *self.runner, self.key, work, *options])

    def state(self):
        return json.loads(self.leasehold("jobs", "--json").stdout)["state"]

    def earlier_success(self):
        """A success for another version, or for an earlier period."""
        if "every_ms" not in self.options:
            assert self.leasehold("once", "--version", "v1", "--", "true").returncode == 0
            return
        self.options["every_ms"] = SECOND
        assert self.leasehold("once", "--every", "1s", "--", "true").returncode == 0
        time.sleep(1.0)


def eventually(is_so, what):
    end = time.monotonic() + PATIENCE
    while not is_so():
        assert time.monotonic() < end, what
        time.sleep(0.5)


def beginning(scene, job, expected):
    options, around, host = scene.options, (), None
    scripts = {"done": "exit 0", "failed": "exit 1", "given back": "kill $$"}
    if job in scripts:
        scene.other_host(f"echo began; {scripts[job]}").answer()
    if job in ("running", "done meanwhile", "dead"):
        flag = pathlib.Path(scene.key.replace("/", "-"))
        script = f"echo began; until [ -e {flag} ]; do sleep 0.2; done"
        host = scene.other_host(script, "--ttl", "6s" if job == "dead" else "60s")
        options["wait_ms"] = 500 * ("migration" in options) if job == "running" else 50_000
    if "too soon" in job or "paused" in job:
        scene.earlier_success()
    if "too soon" in job:
        options["at_least_ms"] = 3_600_000
    if "paused" in job:
        assert scene.leasehold("pause", "--reason", "it moves").returncode == 0
    if job == "missed":
        options["no_later_than_ms"] = 1
    if job == "nested":
        options["nested"] = "true"
    if job == "nested in a run":
        around = scene.command("run", "--")
    if job == "dead":
        host.kill()
    runner = scene.ask("returns", around)
    if job == "done meanwhile":
        time.sleep(2.0)  # most runners wait by now, and the answer is the same for the others
        flag.touch()
    answer = runner.answer()
    assert answer == expected, answer
    assert ("began" in runner.said) == (expected == "ran"), runner.said


def end(scene, work, after, expected, record):
    if after == "max_hold":
        # The signal comes a twentieth of the TTL before `max_hold`: after six seconds.
        ttl = 60_000 if work == "hangs" else 500_000
        scene.options.update(ttl_ms=ttl, max_hold_ms=6000 + ttl // 20)
    if after in ("break", "KILL"):
        scene.options["ttl_ms"] = 12_000
    if after == "close":
        scene.options["close"] = "true"
    runner = scene.ask(work)
    runner.until("began")
    if after in ("TERM", "KILL"):
        runner.popen.send_signal(getattr(signal, f"SIG{after}"))
    if after == "break":
        assert scene.leasehold("break", "--yes").returncode == 0
    if after == "max_hold" and work == "hangs":
        eventually(lambda: scene.leasehold("run", "--try", "--", "true").returncode == 0, "held")
        runner.kill()
    elif after == "max_hold":
        runner.until("heard", 26.0)
    answer = runner.answer()
    assert answer != "ran" if expected == "no success" else answer.startswith(expected), answer
    eventually(lambda: scene.state() != "running", "it is still running")
    assert scene.state() == record, scene.state()
    later = scene.leasehold("once", *scene.flags, "--wait", "50s", "--", "echo", "again")
    wanted = {"succeeded": (0, ""), "failed": (99, "")}.get(record, (0, "again\n"))
    assert (later.returncode, later.stdout) == wanted, later


def reason(scene, work, message, expected):
    message = message.encode().decode("unicode_escape")
    assert scene.ask(work, ["env", f"RUN_ERROR={message}"]).answer() == "error work"
    stored = json.loads(scene.leasehold("jobs", "--json").stdout)["failure_reason"]
    assert stored.endswith("exit code 1" if "program" in scene.runner else expected), stored
    # This run replaces the job's record and records nothing, so only the history has the failure.
    assert scene.leasehold("once", "--no-history", "--version", "v3", "--", "true").returncode == 0

    def is_recorded():
        first = json.loads(scene.leasehold("history", "--json").stdout)["runs"][0]
        return first.get("failure_reason") == stored

    eventually(is_recorded, "the history lacks the failure")


def history_off(scene, work, expected):
    scene.ask(work, ["env", "RUN_HISTORY=off", "RUN_ERROR=s3cret: rejected"]).answer()
    job = json.loads(scene.leasehold("jobs", "--json").stdout)
    assert (job["state"], job.get("failure_reason") or "") == ("failed", expected), job


def rows(table):
    """Each case: its name, its call, the front ends that it is limited to, and what it does."""
    section = None
    for line in table.read_text().splitlines():
        cells = [cell.strip() for cell in line.split("|")]
        if line.startswith("#") or not line:
            continue
        if len(cells) == 1:
            section = line
        elif section == "beginning":
            for call, expected in zip(("period", "version", "migration"), cells[1:], strict=True):
                if expected:
                    yield f"{cells[0]}, {call}", call, [], (beginning, cells[0], expected)
        elif section == "history off":
            work, expected, only = cells
            yield f"history off, {work}", "version", only.split(), (history_off, work, expected)
        elif section == "reason":
            work, message, expected, only = cells
            steps = (reason, work, message, expected)
            yield f"reason, {work} {message}", "version", only.split(), steps
        else:
            work, after, call, expected, record, only = cells
            name = ", ".join(filter(None, (work, after, call)))
            yield name, call, only.split(), (end, work, after, expected, record)


def main():
    table, store, *words = sys.argv[1:]
    serve = [*TIED, PROGRAM, "serve", "--no-auth", "--store", store, "--listen=127.0.0.1:0"]
    with open("gateway.log", "w") as log:
        gateway = subprocess.Popen(serve, stderr=log)
    said = pathlib.Path("gateway.log").read_text
    eventually(lambda: "at http://" in said(), "the gateway does not listen")
    url = "http://" + said().split("at http://")[1].split()[0]
    runners = front_ends(store, url)
    cases = [
        (f"{front}: {name}", runner, call, steps)
        for name, call, only, steps in rows(pathlib.Path(table))
        for front, runner in runners.items()
        if not only or front.startswith(tuple(only))
    ]
    cases = [case for case in cases if all(word in case[0] for word in words)]

    def passes(case):
        name, runner, call, (play, *cells) = case
        try:
            with Scene(store, runner, call) as scene:
                play(scene, *cells)
        except Exception as error:
            print(f"FAILED {name}: {error!r}", flush=True)
            return False
        return True

    # The rows of the end mostly wait, so they begin first.
    with ThreadPoolExecutor(8) as pool:
        passed = list(pool.map(passes, reversed(cases)))
    gateway.terminate()
    gateway.wait()
    print(f"table: {sum(passed)} passed, {len(passed) - sum(passed)} failed")
    sys.exit(0 if passed and all(passed) else 1)


main()
