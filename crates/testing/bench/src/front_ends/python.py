"""A process of python.rs. It says one line of figures.

URL turns PEER HOW SECONDS ROUNDS    pairs in a second, ours and theirs in turns
URL processes PEER COUNT SECONDS ROUNDS
                                     pairs of each process: ours, the engine's and theirs in turns
URL holds|waiters COUNT              KiB for each, and the threads of the process
URL first                            milliseconds for the import and a first lock

HOW is alone, threads or tasks. With -engine behind it, the Python code of the client is left out.
"""

import os
import sys
import time

URL, TASK, *REST = sys.argv[1:]
KEY, CROWD = f"python/{os.getpid()}", 16


def first() -> list[float]:
    began = time.perf_counter()
    from leasehold_client import Client

    with Client(URL).lock(KEY):
        return [(time.perf_counter() - began) * 1000]


if TASK == "first":  # before other imports, which would do a part of the work
    sys.exit(print(*first()))

import asyncio  # noqa: E402
import multiprocessing  # noqa: E402
from collections.abc import Callable  # noqa: E402
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor  # noqa: E402
from typing import Any  # noqa: E402

from leasehold_client import Client  # noqa: E402
from leasehold_client.wishes import LockWish, Terms  # noqa: E402


class Advisory:
    def __init__(self) -> None:
        self.connection = __import__("psycopg").connect(URL, autocommit=True)

    def __enter__(self) -> None:
        self.connection.execute("SELECT pg_advisory_lock(1)")

    def __exit__(self, *_: object) -> None:
        self.connection.execute("SELECT pg_advisory_unlock(1)")


class EngineCalls:
    """The two calls to the engine. Only the holder of the key changes `hold`."""

    def __init__(self, client: Any) -> None:
        self.acquire = client._calls.way().engine.acquire
        self.arguments = (KEY, LockWish(), Terms(30.0, None, None, False), None)

    def __enter__(self) -> None:
        self.hold = self.acquire(*self.arguments).wait(60.0)

    def __exit__(self, *_: object) -> None:
        self.hold.release().wait(60.0)


def lock_of(peer: str, how: str) -> Callable[[], Any]:
    """The lock of the peer, with its default settings and our TTL."""
    if peer == "redis-py":
        redis = __import__("redis.asyncio")
        server = (redis.asyncio if how == "tasks" else redis).Redis.from_url(URL)
        return lambda: server.lock(f"{KEY}/theirs", timeout=30)
    file = URL.removeprefix("sqlite:") + ".lock"
    lock = __import__("filelock").FileLock(file) if peer == "filelock" else Advisory()
    return lambda: lock


def pairs(lock: Callable[[], Any], end: float) -> int:
    count = 0
    while time.monotonic() < end:
        with lock():
            count += 1
    return count


def turns(peer: str, how: str, seconds: float, rounds: int) -> list[float]:
    client, loop = Client(URL), asyncio.new_event_loop()

    async def pairs_async(lock: Callable[[], Any], end: float) -> int:
        count = 0
        while time.monotonic() < end:
            async with lock():
                count += 1
        return count

    def rate(lock: Callable[[], Any]) -> float:
        end = time.monotonic() + seconds
        if how == "tasks":
            tasks = [loop.create_task(pairs_async(lock, end)) for _ in range(CROWD)]
            return sum(loop.run_until_complete(asyncio.gather(*tasks))) / seconds
        if how.startswith("threads"):
            with ThreadPoolExecutor(CROWD) as pool:
                return sum(pool.map(pairs, [lock] * CROWD, [end] * CROWD)) / seconds
        return pairs(lock, end) / seconds

    calls = EngineCalls(client)
    ours = (lambda: calls) if how.endswith("-engine") else (lambda: client.lock(KEY))
    locks: list[Callable[[], Any]] = [ours, lock_of(peer, how)]
    # In the first round they connect.
    return [rate(lock) for _ in range(rounds + 1) for lock in locks][2:]


def worker(peer: str, seconds: float, rounds: int, start: Any) -> list[int]:
    client, counts = Client(URL), []
    calls = EngineCalls(client)
    locks: list[Callable[[], Any]] = [lambda: client.lock(KEY), lambda: calls, lock_of(peer, "")]
    for lock in locks * (rounds + 1):
        start.wait(60.0)
        counts.append(pairs(lock, time.monotonic() + seconds))
    return counts[len(locks) :]  # in the first round they connect


def processes(peer: str, count: int, seconds: float, rounds: int) -> list[int]:
    """Forked workers on one key, as in gunicorn or Celery."""
    fork = multiprocessing.get_context("fork")
    with fork.Manager() as shared, ProcessPoolExecutor(count, fork) as pool:
        start = shared.Barrier(count)
        workers = [pool.submit(worker, peer, seconds, rounds, start) for _ in range(count)]
        counts = [each.result() for each in workers]
    return [each[turn] for turn in range(len(counts[0])) for each in counts]


async def weigh(count: int) -> list[float]:
    async def resident() -> int:
        await asyncio.sleep(0.3)  # the tasks begin to wait
        with open("/proc/self/statm") as pages:
            return int(pages.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    client = Client(URL)
    client.acquire(KEY)
    before = await resident()
    kept: list[object]
    if TASK == "holds":
        kept = [client.acquire(f"{KEY}/{number}") for number in range(count)]
    else:
        kept = [asyncio.create_task(client.acquire_async(KEY)) for _ in range(count)]
    return [(await resident() - before) / 1024 / len(kept), len(os.listdir("/proc/self/task"))]


if TASK == "turns":
    print(*turns(REST[0], REST[1], float(REST[2]), int(REST[3])))
elif TASK == "processes":
    print(*processes(REST[0], int(REST[1]), float(REST[2]), int(REST[3])))
else:
    print(*asyncio.run(weigh(int(REST[0]))), flush=True)
