"""Measures idempotency keys, partitions, transactions and metrics on its own Redis server.

    recipes.py ids PROGRAM COUNT   the time and the memory of so many ids, through `PROGRAM pipe`
    recipes.py partitions          256 partitions and 20 workers under kills and pauses
    recipes.py transactions COUNT  the median time of so many bare and fenced transactions
    recipes.py metrics ROUNDS      the speed of locks with metrics, divided by that without

All but `ids` need `leasehold_client` with its native engine. `transactions` runs under
clients/databases.sh with psycopg and PyMySQL. `metrics` needs prometheus_client. See
docs/performance/README.md.
"""

import asyncio
import contextlib
import functools
import json
import multiprocessing
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

AT_ONCE = 64
RESULT = '"ch_3PqXyZ2eZvKYlo2C1abcdefg"'
PARTITIONS, WORKERS, TTL = 256, 20, 5.0


@contextlib.contextmanager
def redis_server() -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as folder:
        options = ["--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", folder]
        options += ["--appendonly", "yes"]
        command = ["setpriv", "--pdeathsig", "KILL", "redis-server", *options]
        server = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        try:
            while redis_cli(port, "ping") != "PONG":
                time.sleep(0.05)
            yield port
        finally:
            server.terminate()
            server.wait()


def redis_cli(port: int, *words: str) -> str:
    command = ["redis-cli", "-p", str(port), *words]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def measure(what: str, port: int, count: int, deliver: Callable[[list[str]], None]) -> None:
    def memory() -> int:
        return int(redis_cli(port, "info", "memory").split("used_memory:")[1].split()[0])

    before, began = memory(), time.monotonic()
    for first in range(0, count, AT_ONCE):
        deliver([f"webhooks/evt_{n:012}" for n in range(first, min(first + AT_ONCE, count))])
    took, each = time.monotonic() - began, (memory() - before) / count
    print(f"{what}: {took:.1f} s, {each:.0f} bytes each, {redis_cli(port, 'dbsize')} keys")


def ids(program: str, count: int, port: int) -> None:
    with (
        subprocess.Popen([program, "pipe"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as pipe,
        socket.create_connection(("127.0.0.1", port)) as connection,
    ):

        def ask(requests: list[dict[str, Any]]) -> list[Any]:
            assert pipe.stdin and pipe.stdout
            lines = [json.dumps({"id": n, **it}) + "\n" for n, it in enumerate(requests)]
            pipe.stdin.write("".join(lines).encode())
            pipe.stdin.flush()
            answers: list[Any] = []
            while len(answers) < len(requests):
                if "id" in (line := json.loads(pipe.stdout.readline())):
                    answers.append(line["value"])
            return answers

        def deliver(keys: list[str]) -> None:
            begun = ask([{"op": "idempotent", "key": key, "fingerprint": "f" * 64} for key in keys])
            holds = [it["holds"][0]["hold"] for it in begun if "holds" in it]
            ask([{"op": "finish", "hold": hold, "result": RESULT} for hold in holds])

        def raw(keys: list[str]) -> None:
            for command in ("SET {} working NX EX 30\r\n", f"SET {{}} {RESULT} EX 86400\r\n"):
                connection.sendall("".join(map(command.format, keys)).encode())
                for _ in keys:
                    replies.readline()

        replies = connection.makefile("rb")
        measure("raw SET NX and SET", port, count, raw)
        redis_cli(port, "flushall")
        ask([{"op": "open", "protocol": 1, "store": f"redis://127.0.0.1:{port}"}])
        measure("new ids", port, count, deliver)
        measure("known ids", port, count, deliver)


def worker(port: int, log: str) -> None:
    from leasehold_client import Client, Partition

    def note(event: str, partition: Partition) -> None:
        with open(log, "a") as file:
            file.write(f"{event} {partition.name} {os.getpid()} {partition.fence}\n")

    def own(partition: Partition) -> None:
        note("gain", partition)
        partition.revoked.wait()
        note("end", partition)

    Client(f"redis://127.0.0.1:{port}").run_partitions("group", PARTITIONS, own, ttl=TTL)


class Fleet:
    """Follows the log of the workers, and checks that no partition has two living owners."""

    def __init__(self, port: int, log: str) -> None:
        self.port, self.log, self.read = port, log, 0
        self.living: list[int] = []
        self.owners: dict[str, tuple[int, int]] = {}

    def start(self) -> None:
        process = multiprocessing.Process(target=worker, args=(self.port, self.log), daemon=True)
        process.start()
        assert process.pid
        self.living.append(process.pid)

    def send(self, pid: int, sign: signal.Signals) -> None:
        os.kill(pid, sign)
        (self.living.append if sign == signal.SIGCONT else self.living.remove)(pid)

    def follow(self) -> int:
        """Returns the number of new gains."""
        with open(self.log) as file:
            lines = [line.split() for line in file.readlines()[self.read :] if line[-1] == "\n"]
        self.read += len(lines)
        for event, name, pid, fence in lines:
            owner, greatest = self.owners.get(name, (0, 0))
            if event == "gain":
                assert owner not in self.living and int(fence) > greatest, (name, owner, pid)
                self.owners[name] = (int(pid), int(fence))
            elif greatest == int(fence):
                self.owners[name] = (0, greatest)
        return sum(event == "gain" for event, *_ in lines)

    def settle(self, what: str) -> None:
        began, moved = time.monotonic(), 0
        while time.monotonic() < began + 120:
            moved += self.follow()
            owned = Counter(owner for owner, _ in self.owners.values())
            shares = [owned[pid] for pid in self.living]
            if sum(shares) == PARTITIONS and max(shares) - min(shares) <= 1:
                print(f"{what}: even after {time.monotonic() - began:.1f} s, {moved} moved")
                return
            time.sleep(0.02)
        raise TimeoutError(what)


def partitions(port: int) -> None:
    with tempfile.NamedTemporaryFile() as log:
        fleet = Fleet(port, log.name)
        for _ in range(WORKERS):
            fleet.start()
        fleet.settle("all start at once")
        for _ in range(3):
            fleet.send(fleet.living[0], signal.SIGKILL)
            fleet.settle("one is killed")
            fleet.start()
            fleet.settle("one joins")
            paused = fleet.living[WORKERS // 2]
            fleet.send(paused, signal.SIGSTOP)
            try:
                fleet.settle("one is paused")
            finally:
                fleet.send(paused, signal.SIGCONT)
            fleet.settle("it wakes")
        for pid in fleet.living[:5]:
            fleet.send(pid, signal.SIGKILL)
        fleet.settle("five are killed")
        for pid in list(fleet.living):
            fleet.send(pid, signal.SIGKILL)


def new_postgres(name: str) -> str:
    import psycopg

    url = f"postgresql://postgres@127.0.0.1:{os.environ['TEST_POSTGRES_PORT']}"
    with psycopg.connect(url, autocommit=True) as server:
        server.execute(f"CREATE DATABASE {name}")
    return f"{url}/{name}"


def new_databases() -> Iterator[tuple[str, Any]]:
    import psycopg
    import pymysql

    name = f"bench_{os.urandom(6).hex()}"
    with psycopg.connect(new_postgres(name)) as postgres:
        yield "PostgreSQL", postgres
    port = int(os.environ["TEST_MYSQL_PORT"])
    with pymysql.connect(host="127.0.0.1", port=port, user="root", ssl_disabled=True) as mysql:
        mysql.cursor().execute(f"CREATE DATABASE {name}")
        mysql.select_db(name)
        yield "MySQL", mysql


def transactions(database: str, db: Any, count: int, port: int) -> None:
    from leasehold_client import Client, create_transaction_tables

    client, cursor = Client(f"redis://127.0.0.1:{port}"), db.cursor()
    create_transaction_tables(db)
    cursor.execute("CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT)")
    cursor.execute("INSERT INTO accounts VALUES (1, 0)")
    db.commit()

    def add(locking: str = "") -> int:
        cursor.execute(f"SELECT balance FROM accounts WHERE id = 1 {locking}")
        balance: int = cursor.fetchone()[0] + 1
        cursor.execute("UPDATE accounts SET balance = %s WHERE id = 1", [balance])
        return balance

    def bare(_: str) -> None:
        add("FOR UPDATE")
        db.commit()

    def fenced(_: str) -> None:
        with client.transaction("accounts/1", db):
            add()

    def with_id(key: str) -> None:
        client.run_idempotent(key, lambda _: add(), connection=db, keys="accounts/1", payload=key)

    ways = {"bare with FOR UPDATE": bare, "fenced": fenced, "fenced with an id": with_id}
    times: dict[str, list[float]] = {what: [] for what in ways}
    # The ways take turns, so that a change of the machine's load hits them alike.
    for n in range(count):
        for what, way in ways.items():
            began = time.perf_counter()
            way(f"deposits/{n:012}")
            times[what].append(1000 * (time.perf_counter() - began))
    assert add() == len(ways) * count + 1
    medians = (f"{what} {statistics.median(each):.2f} ms" for what, each in times.items())
    print(f"{database}: {', '.join(medians)}")


@functools.cache
def client_of(port: int, has_metrics: bool) -> Any:
    from leasehold_client import Client, enable_prometheus

    if has_metrics:
        enable_prometheus()
    return Client(f"redis://127.0.0.1:{port}")


def time_of_locks(port: int, callers: int, has_metrics: bool) -> float:
    client, began = client_of(port, has_metrics), time.perf_counter()

    async def call(caller: int) -> None:
        for n in range(max(8, 100 // callers)):
            async with client.lock(f"orders/{began}/{caller}/{n}"):
                pass

    async def call_all() -> None:
        await asyncio.gather(*map(call, range(callers)))

    asyncio.run(call_all())
    return time.perf_counter() - began


def speed_with_metrics(port: int, callers: int) -> float:
    # Metrics stay on for a process, so each side has its own. The turns are short, because the
    # speed of a shared machine changes within a second. The first turns warm up.
    with multiprocessing.Pool(1) as off, multiprocessing.Pool(1) as on:
        ratios = [
            off.apply(time_of_locks, (port, callers, False))
            / on.apply(time_of_locks, (port, callers, True))
            for _ in range(30)
        ]
    return statistics.median(ratios[5:])


def metrics(rounds: int, port: int) -> None:
    for callers in (1, AT_ONCE):
        ratios = [speed_with_metrics(port, callers) for _ in range(rounds)]
        low, median, high = statistics.quantiles(ratios)
        print(f"{callers} callers: {median:.3f}, with the quartiles {low:.3f} and {high:.3f}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["ids", program, count]:
            with redis_server() as own_port:
                ids(program, int(count), own_port)
        case ["partitions"]:
            with redis_server() as own_port:
                partitions(own_port)
        case ["transactions", count]:
            with redis_server() as own_port:
                for product, connection in new_databases():
                    transactions(product, connection, int(count), own_port)
        case ["metrics", count]:
            with redis_server() as own_port:
                metrics(int(count), own_port)
        case _:
            sys.exit(__doc__)
