"""Aggregates the metrics of a server's workers through files in PROMETHEUS_MULTIPROC_DIR.

We use our own files, because prometheus_client has no public way to write a whole histogram. Each
worker locks the first free numbered file, and continues the counters of the worker that used it
before. Recycled workers therefore create no new files, and the lock shows whose gauges are live. A
scrape reads only files, so counters never decrease when the next scrape reaches a different worker.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import sys
import threading
from typing import BinaryIO

from ..logs import warn
from ..process import this_process
from ..system import process_id
from .snapshots import Samples, samples_of, snapshot

WORKER_FILE = "leasehold_v1_"
PUBLISH_EVERY = 1.0  # seconds


def shared_folder() -> str | None:
    return os.environ.get("PROMETHEUS_MULTIPROC_DIR") or os.environ.get("prometheus_multiproc_dir")


def try_flock(file: BinaryIO, is_shared: bool) -> bool:
    import fcntl

    with contextlib.suppress(BlockingIOError):
        fcntl.flock(file, (fcntl.LOCK_SH if is_shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
        return True
    return False


def read_samples(stem: str, has_gauges: bool) -> Samples:
    import json

    # A file may be empty after a machine crash.
    with contextlib.suppress(FileNotFoundError, ValueError), open(f"{stem}.json", "rb") as file:
        return {
            (name, kind, suffix, tuple(map(tuple, labels))): value
            for (name, kind, suffix, labels), value in json.load(file)
            if has_gauges or kind != "gauge"
        }
    return {}


def add_samples(total: Samples, more: Samples) -> Samples:
    for key, value in more.items():
        # A former leader keeps its term, and the highest term is the latest.
        before = total.get(key, 0.0)
        total[key] = max(before, value) if key[0] == "leasehold_term" else before + value
    return total


def samples_of_workers(folder: str) -> Samples:
    if (own := PUBLISHERS.get(process_id())) is not None:
        own.publish()
    total: Samples = {}
    for name in sorted(os.listdir(folder)):  # a fixed order keeps rounding consistent
        if name.startswith(WORKER_FILE) and name.endswith(".lock"):
            with open(path := os.path.join(folder, name), "rb") as lock:
                is_alive = not try_flock(lock, True)
            add_samples(total, read_samples(path.removesuffix(".lock"), is_alive))
    return total


class Publisher:
    """Writes this process's metrics every second and at exit."""

    lock: BinaryIO | None = None
    _written: Samples | None = None
    _has_warned = False

    def __init__(self, folder: str) -> None:
        self._folder, self._process = os.path.abspath(folder), this_process()
        self._writing, self._has_ended = threading.Lock(), threading.Event()
        self._thread = threading.Thread(target=self._serve, name="leasehold-metrics", daemon=True)

    def start(self) -> None:
        self._process.last_words[self] = self._end
        if signals := sys.modules.get("celery.signals"):  # its workers skip exit handlers
            signals.worker_process_shutdown.connect(publish_at_shutdown)
        with contextlib.suppress(RuntimeError):  # Python is exiting
            self._thread.start()

    def publish(self) -> None:
        import json

        with self._writing:
            if self.lock is None or not os.fstat(self.lock.fileno()).st_nlink:
                self._take_number()  # a server may clear the directory after loading the app
            samples = add_samples(samples_of(snapshot()), self._inherited)
            if samples != self._written:
                with open(f"{self._stem}.new", "wb") as file:
                    file.write(json.dumps(list(samples.items())).encode())
                os.replace(f"{self._stem}.new", f"{self._stem}.json")
                self._written = samples

    def _take_number(self) -> None:
        for number in itertools.count():
            self._stem = os.path.join(self._folder, f"{WORKER_FILE}{number}")
            with contextlib.ExitStack() as closing:
                if try_flock(
                    lock := closing.enter_context(open(f"{self._stem}.lock", "ab")), False
                ):
                    self._inherited: Samples = read_samples(self._stem, False)
                    self.lock, self._written = lock, None
                    closing.pop_all()
                    return

    def _publish_or_warn(self) -> None:
        try:
            self.publish()
        except OSError as error:
            if not self._has_warned:
                warn("this worker cannot write its metrics to PROMETHEUS_MULTIPROC_DIR: %s", error)
            self._has_warned = True

    def _serve(self) -> None:
        # A green thread survives a fork.
        while not self._has_ended.wait(PUBLISH_EVERY) and self._process is this_process():
            self._publish_or_warn()

    def _end(self) -> None:
        self._has_ended.set()
        self._publish_or_warn()
        if self._thread.is_alive():  # a sub-interpreter cannot exit while a thread runs
            self._thread.join(1.0)
        drop_publishers()


PUBLISHERS: dict[int, Publisher] = {}


def start_publisher() -> None:
    if (folder := shared_folder()) and this_process().ending_thread is None:
        if PUBLISHERS.setdefault(process_id(), new := Publisher(folder)) is new:
            new.start()


def publish_at_shutdown(**_: object) -> None:
    if (own := PUBLISHERS.get(process_id())) is not None:
        own._publish_or_warn()


def drop_publishers() -> None:
    """Closes the file locks, so that a child does not keep its dead parent's gauges alive."""
    while PUBLISHERS:
        if (lock := PUBLISHERS.popitem()[1].lock) is not None:
            lock.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=drop_publishers)
