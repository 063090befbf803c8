"""The benchmark's worker for Python.

    python.py locks REDIS_URL           `async with` against the `Lock` of redis-py
    python.py locks POSTGRESQL_URL      durable holds against INSERT and DELETE on ten connections
    python.py unflushed POSTGRESQL_URL  default holds against durable holds
    python.py ids REDIS_URL             `@idempotent` in threads against AWS Powertools
    python.py ids POSTGRESQL_URL        the same against INSERT and UPDATE, a connection per thread

PYTHONPATH names a folder with `leasehold_client` and `leasehold_native`, and the interpreter has
the packages of requirements.txt.

For each line `ours|theirs CALLERS MILLISECONDS`, it prints the pairs in a second, and the median
and the 99th percentile of their latency in microseconds.
"""

import asyncio
import itertools
import json
import os
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from types import SimpleNamespace

import psycopg
import redis.asyncio
from aws_lambda_powertools.utilities.idempotency import IdempotencyConfig, idempotent_function
from aws_lambda_powertools.utilities.idempotency.persistence.cache import CachePersistenceLayer
from leasehold_client import Client

Lock = Callable[[str], AbstractAsyncContextManager[object]]
Handler = Callable[[str], object]

TTL = 30  # seconds: the default of our client. A lock of redis-py has none
PREFIX, NUMBERS = f"orders/{os.getpid()}", itertools.count()


class Turn:
    """Gives new keys to its callers until its time is over, and notes the time of each."""

    def __init__(self, line: str) -> None:
        self.side, callers, milliseconds = line.split()
        self.callers, self.began = range(int(callers)), time.perf_counter()
        self.end = self.began + int(milliseconds) / 1000
        self.latencies: list[float] = []

    def __iter__(self) -> Iterator[str]:
        before = time.perf_counter()
        while True:
            yield f"{PREFIX}/{next(NUMBERS)}"
            after = time.perf_counter()
            self.latencies.append(after - before)
            if after >= self.end:
                return
            before = after

    def report(self) -> None:
        count = len(self.latencies)
        rate = count / (time.perf_counter() - self.began)
        self.latencies.sort()
        figures = [rate, *(self.latencies[int(count * part)] * 1e6 for part in (0.5, 0.99))]
        print(*(f"{figure:.1f}" for figure in figures), flush=True)


async def lock_by_row(url: str) -> Lock:
    # The peer does not pay for the checks of a real pool.
    pool = [await psycopg.AsyncConnection.connect(url, autocommit=True) for _ in range(10)]
    free = asyncio.Semaphore(len(pool))

    async def execute(sql: str, *values: str) -> None:
        async with free:
            connection = pool.pop()
            await connection.execute(sql, values)
            pool.append(connection)

    @asynccontextmanager
    async def lock(key: str) -> AsyncIterator[None]:
        await execute("INSERT INTO plain_locks VALUES (%s) ON CONFLICT DO NOTHING", key)
        yield
        await execute("DELETE FROM plain_locks WHERE key = %s", key)

    await execute("CREATE TABLE IF NOT EXISTS plain_locks (key text PRIMARY KEY)")
    return lock


async def locks(work: str, url: str) -> None:
    sides: dict[str, Lock]
    if url.startswith("redis"):
        server = redis.asyncio.Redis.from_url(url)
        sides = {"ours": Client(url).lock, "theirs": lambda key: server.lock(key, timeout=TTL)}
    elif work == "unflushed":
        sides = {"ours": Client(url).lock, "theirs": Client(f"{url}?durability=commit").lock}
    else:
        sides = {"ours": Client(f"{url}?durability=commit").lock, "theirs": await lock_by_row(url)}

    async def call(turn: Turn) -> None:
        for key in turn:
            async with sides[turn.side](key):
                pass

    for turn in map(Turn, sys.stdin):
        await asyncio.gather(*(call(turn) for _ in turn.callers))
        turn.report()


def charge(key: str) -> dict[str, str]:
    return {"charged": key}


def once_by_powertools(url: str) -> Handler:
    store = CachePersistenceLayer(client=redis.Redis.from_url(url, decode_responses=True))
    # Without the context of a Lambda function, each call would warn.
    context = SimpleNamespace(get_remaining_time_in_millis=lambda: TTL * 1000)
    config = IdempotencyConfig(lambda_context=context)
    once = idempotent_function(data_keyword_argument="key", persistence_store=store, config=config)
    handle = once(charge)
    return lambda key: handle(key=key)


def once_by_row(url: str) -> Handler:
    with psycopg.connect(url) as db:
        db.execute("CREATE TABLE IF NOT EXISTS plain_ids (key text PRIMARY KEY, result text)")
    own = threading.local()

    def handle(key: str) -> None:
        if not hasattr(own, "db"):
            own.db = psycopg.connect(url, autocommit=True)
        own.db.execute("INSERT INTO plain_ids VALUES (%s) ON CONFLICT DO NOTHING", [key])
        result = json.dumps(charge(key))
        own.db.execute("UPDATE plain_ids SET result = %s WHERE key = %s", [result, key])

    return handle


def ids(url: str) -> None:
    sides: dict[str, Handler] = {
        "ours": Client(url).idempotent(lambda key: key)(charge),
        "theirs": once_by_powertools(url) if url.startswith("redis") else once_by_row(url),
    }

    def call(turn: Turn) -> None:
        for key in turn:
            sides[turn.side](key)

    with ThreadPoolExecutor(32) as threads:
        for turn in map(Turn, sys.stdin):
            list(threads.map(call, [turn for _ in turn.callers]))
            turn.report()


match sys.argv[1:]:
    case ["locks" | "unflushed" as kind, store_url]:
        asyncio.run(locks(kind, store_url))
    case ["ids", store_url]:
        ids(store_url)
    case _:
        sys.exit(__doc__)
