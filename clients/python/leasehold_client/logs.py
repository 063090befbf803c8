"""Logging for the gateway transport.

A log handler may block, for example while sending over the network that just failed. Handlers
therefore never run on the renewal thread, or in an event loop that may have to cancel blocks.
"""

from __future__ import annotations

import collections
import contextlib
import threading
import time

from .errors import logger
from .steps import running_task
from .system import now, process_id

WARNING, ERROR = 30, 40
#: `is_on` is true while this thread runs background work.
IN_BACKGROUND = threading.local()
LogLine = tuple[int, str, tuple[object, ...], "BaseException | None"]


class LogWriter:
    """Writes log lines on a thread that runs only while lines are queued."""

    def __init__(self) -> None:
        self._lines: collections.deque[LogLine] = collections.deque(maxlen=1000)
        self._writing = threading.Lock()

    def add(self, line: LogLine) -> None:
        self._lines.append(line)
        if not self._writing.locked():
            with contextlib.suppress(RuntimeError):  # the line is then written at exit
                threading.Thread(target=self._write, name="leasehold-log", daemon=True).start()

    def _write(self) -> None:
        while self._lines and self._writing.acquire(blocking=False):
            try:
                while self._lines:
                    level, text, values, error = self._lines.popleft()
                    logger().log(level, text, *values, exc_info=error)
            finally:
                self._writing.release()

    def finish(self, seconds: float) -> None:
        self._write()
        until = now() + seconds
        while self._writing.locked() and now() < until:
            time.sleep(0.001)


LOG_WRITERS: dict[int, LogWriter] = {}


def log_writer() -> LogWriter:
    return LOG_WRITERS.get(process_id()) or LOG_WRITERS.setdefault(process_id(), LogWriter())


def warn(text: str, *values: object) -> None:
    if getattr(IN_BACKGROUND, "is_on", False) or running_task() is not None:
        log_writer().add((WARNING, text, values, None))
    else:
        logger().warning(text, *values)


def log_bug(text: str, error: BaseException) -> None:
    log_writer().add((ERROR, text, (), error))
