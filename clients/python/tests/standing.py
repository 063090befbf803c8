"""The steps `block` and `partitions` of ../../cases, and the steps that ask `leasehold why`."""

import contextlib
import contextvars
import json
import logging.handlers
import os
import queue
import subprocess
import threading
from concurrent.futures import Future
from typing import Any

from leasehold_client import Client, Partition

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
        logging.getLogger("leasehold").addHandler(WARNINGS)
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


class Worker:
    """A worker whose work ignores its stop until `finish`."""

    def __init__(self, client: Client, group: str, count: int, **options: Any) -> None:
        logging.getLogger("leasehold").addHandler(WARNINGS)
        self._known = len(WARNINGS.buffer)
        self._stop, self._may_end = threading.Event(), threading.Event()
        self._has_ended: dict[Partition, bool] = {}
        self.finish = self._may_end.set
        run = client.run_partitions
        self._result = in_thread(run, group, count, self._work, cancel=self._stop, **options)

    def _work(self, partition: Partition) -> None:
        self._has_ended[partition] = False
        partition.revoked.wait()
        self._may_end.wait(PATIENCE)
        self._has_ended[partition] = True

    def works(self, going: int, stopping: int) -> None:
        def states() -> list[bool]:
            begun = self._has_ended.copy()
            return sorted(it.revoked.is_set() for it in begun if not begun[it])

        until(lambda: states() == [False] * going + [True] * stopping)

    def begun(self) -> int:
        return len(self._has_ended)

    def leave(self) -> None:
        self.finish()
        self._stop.set()
        self._result.result(PATIENCE)

    warning = Standing.warning
