"""The benchmark's worker for transfers between two accounts.

    transfers.py POSTGRESQL_URL REDIS_URL ACCOUNTS PROCESSES THREADS

The accounts are rows in PostgreSQL, and the locks are in Redis. For each line `CALL MILLISECONDS`,
all threads make transfers under that call of `CALLS`. The worker then prints the transfers per
second, and the median and the 99th percentile of their latency in microseconds.
"""

import multiprocessing
import random
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from multiprocessing.connection import Connection
from typing import Any

import psycopg
from leasehold_client import Client, create_transaction_tables

Database = psycopg.Connection[Any]
Call = Callable[[Client, Database, list[int]], AbstractContextManager[object]]


def keys(pair: list[int]) -> list[str]:
    return [f"accounts/{number}" for number in pair]


@contextmanager
def nested(client: Client, db: Database, pair: list[int]) -> Iterator[None]:
    first, second = sorted(keys(pair))
    with client.lock(first), client.lock(second):
        yield
        db.commit()


@contextmanager
def lock_all(client: Client, db: Database, pair: list[int]) -> Iterator[None]:
    with client.lock_all(keys(pair)):
        yield
        db.commit()


@contextmanager
def advisory(_client: Client, db: Database, pair: list[int]) -> Iterator[None]:
    for number in sorted(pair):
        db.execute("SELECT pg_advisory_xact_lock(%s)", [number])
    yield
    db.commit()


CALLS: dict[str, Call] = {
    "nested": nested,
    "lock_all": lock_all,
    "transaction": lambda client, db, pair: client.transaction(keys(pair), db),
    "advisory": advisory,
}


def send(call: Call, client: Client, accounts: int, end: float, db: Database) -> list[float]:
    """Returns the latency of each transfer."""
    latencies: list[float] = []
    while (before := time.monotonic()) < end or not latencies:
        pair = random.sample(range(accounts), 2)
        with call(client, db, pair):
            for number, amount in zip(pair, (-1, 1), strict=True):
                [(old,)] = db.execute("SELECT balance FROM accounts WHERE id = %s", [number])
                db.execute("UPDATE accounts SET balance = %s WHERE id = %s", [old + amount, number])
        latencies.append(time.monotonic() - before)
    return latencies


def serve(parent: Connection, database: str, store: str, accounts: int, threads: int) -> None:
    connections = [psycopg.connect(database) for _ in range(threads)]
    with Client(store) as client, ThreadPoolExecutor(threads) as pool:
        for call, end in iter(parent.recv, None):
            each = pool.map(partial(send, CALLS[call], client, accounts, end), connections)
            parent.send([latency for own in each for latency in own])


def main(database: str, store: str, accounts: int, processes: int, threads: int) -> None:
    with psycopg.connect(database) as db:
        create_transaction_tables(db)
        db.execute("DROP TABLE IF EXISTS accounts")
        db.execute("CREATE TABLE accounts (id int PRIMARY KEY, balance bigint)")
        db.execute("INSERT INTO accounts SELECT generate_series(0, %s::int), 0", [accounts - 1])
    # A spawned child inherits no other pipe, so it ends when this process does.
    context, children = multiprocessing.get_context("spawn"), []
    for _ in range(processes):
        ours, theirs = context.Pipe()
        arguments = (theirs, database, store, accounts, threads)
        context.Process(target=serve, args=arguments).start()
        theirs.close()
        children.append(ours)
    try:
        for call, milliseconds in map(str.split, sys.stdin):
            began = time.monotonic()
            for child in children:
                child.send((call, began + int(milliseconds) / 1000))
            latencies = sorted(latency for child in children for latency in child.recv())
            rate = len(latencies) / (time.monotonic() - began)
            parts = (latencies[int(len(latencies) * part)] * 1e6 for part in (0.5, 0.99))
            print(*(f"{figure:.1f}" for figure in (rate, *parts)), flush=True)
    finally:
        for child in children:
            child.send(None)
    with psycopg.connect(database) as db:
        if db.execute("SELECT sum(balance) FROM accounts").fetchone() != (0,):
            sys.exit("the balances do not add up, so two transfers overlapped")


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], *map(int, sys.argv[3:]))
