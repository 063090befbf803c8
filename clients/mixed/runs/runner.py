"""The runner of play.py for the Python client. Its first argument is "blocking" or "async"."""

import asyncio
import contextlib
import os
import signal
import sys
import threading
import time

import leasehold_client as leasehold

style, address, key, work, *pairs = sys.argv[1:]
given = dict(pair.split("=") for pair in pairs)
options = {it[:-3]: int(value) / 1000 for it, value in given.items() if it.endswith("_ms")}
history = False if "RUN_HISTORY" in os.environ else None
client = leasehold.Client(address, history=history, failure_messages=True)
skips, cancel = [], threading.Event()


class WorkError(Exception):
    def __str__(self):
        if work == "throws unprintable":
            raise RuntimeError
        odd = {"throws bad Unicode": "\ud800 after", "throws a megabyte": "x" * 2_000_000}
        return odd.get(work, os.environ.get("RUN_ERROR", ""))


NAMES = {
    leasehold.JobFailed: "job-failed",
    leasehold.JobMissed: "job-missed",
    leasehold.Lost: "lost",
    leasehold.Nested: "nested",
    leasehold.NotAcquired: "held",
    WorkError: "work",
}


def say(line):
    print(line, flush=True)


def stop(number, _):
    signal.signal(number, signal.SIG_IGN)
    sys.exit(0)


def blocking(turn):
    if work == "stops at TERM":
        signal.signal(signal.SIGTERM, stop)
    if work == "returns when cancelled":
        signal.signal(signal.SIGTERM, lambda *_: cancel.set())
    # The work learns of the `close` from another hold, so that it does not look at its own.
    other = client.acquire(f"{key}/other") if "close" in given else None
    say("began")
    if other:
        threading.Thread(target=client.close).start()
        other.lost.wait()
    if work.endswith("at the loss"):
        turn.lost.wait()
        say("heard")
    while work in ("hangs", "stops at TERM", "returns when cancelled") and not cancel.is_set():
        time.sleep(0.05)
    if work.startswith("exits"):
        sys.exit(int(work[-1]))
    if work.startswith("throws"):
        raise WorkError


async def in_a_task(turn):
    if work in ("finishes", "hangs"):  # it takes no `await`, so nothing cancels it
        return blocking(turn)
    if work == "stops at TERM":
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, sys.exit, 0)
    say("began")
    if "close" in given:
        threading.Thread(target=client.close).start()
    if work == "stops at TERM":
        await asyncio.Event().wait()
    if work.endswith("at the loss"):
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        say("heard")
    if work.startswith("throws"):
        raise WorkError


def call():
    if style == "blocking":
        options["cancel"] = cancel
    suffix, function = ("", blocking) if style == "blocking" else ("_async", in_a_task)
    if "migration" in given:
        done = getattr(client, f"migrate{suffix}")(key, given["version"], function, **options)
    else:
        options.update(version=given.get("version"), on_skip=skips.append)
        done = getattr(client, f"run_job{suffix}")(key, function, **options)
    return done if style == "blocking" else asyncio.run(done)


try:
    with client.lock(key) if "nested" in given else contextlib.nullcontext():
        say("ran" if call() else f"skip {skips[0].reason if skips else 'done'}")
except Exception as error:
    say(f"error {NAMES.get(type(error), repr(error))}")
