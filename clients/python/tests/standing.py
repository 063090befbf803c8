"""The step `block` of ../../cases/README.md, and the steps that ask `leasehold why`."""

import contextlib
import contextvars
import json
import logging.handlers
import os
import queue
import subprocess
import threading
from concurrent.futures import Future

from leasehold_client import log

from tests.site import PATIENCE, in_thread, until


def why(key):
    command = [os.environ["LEASEHOLD"], "why", key, "--json", "--store", os.environ["STORE"]]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)


def deadlock(key):
    until(lambda: why(key).returncode == 1)
    return json.loads(why(key).stdout)["deadlock"]


class Running:
    def __init__(self, work):
        self._result = in_thread(work)

    def end(self):
        return self._result.result(PATIENCE)

    def ended(self):
        return int(self._result.done())


WARNINGS = logging.handlers.BufferingHandler(1_000_000)


def enter(block):
    with block:
        return True


class Standing(Running):
    """A block that waits for its order."""

    def __init__(self, client, key):
        self._client, self._orders, self._stop = client, queue.Queue(), threading.Event()
        log.addHandler(WARNINGS)
        self._known, begun = len(WARNINGS.buffer), Future()

        def work():
            with client.lock(key):
                begun.set_result(contextvars.copy_context())
                return enter(self._orders.get())

        super().__init__(work)
        self._context = begun.result(PATIENCE)

    def lock(self, key, **options):
        self._orders.put(self._client.lock(key, cancel=self._stop, **options))

    def lock_all(self, *keys, **options):
        self._orders.put(self._client.lock_all(keys, cancel=self._stop, **options))

    def spawn(self, key, **options):
        return Running(lambda: self._context.run(enter, self._client.lock(key, **options)))

    def cancel(self):
        self._stop.set()
        self._orders.put(contextlib.nullcontext())

    def warning(self, text):
        until(lambda: any(text in it.getMessage() for it in WARNINGS.buffer[self._known :]))
