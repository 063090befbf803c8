"""The processes of the bank: the workers, and the Redis with their locks.

A worker has the arguments STORE TTL_MS DATABASE_URL. It reads lines `MODE ID SOURCE TARGET AMOUNT`,
and answers each with `ack` or `nack ERROR`. For a transfer, it reads both balances, writes the
first, adds the id to the ledger, and writes the second. In the mode `fenced`, this is a fenced
transaction with an id. In the mode `plain`, it is a bare transaction inside a plain id and locks.
"""

import asyncio
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path

from books import Books
from relay import Relay

TTL = 1.0
DIES_WITH_US = ["setpriv", "--pdeathsig", "KILL"]
COMMANDS = {
    "Rust": ["./bank-worker"],
    "Python": [sys.executable, "worker.py"],
    "Node": ["node", "worker.mjs"],
    "Go": ["./worker"],
    "Java": ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", "java:jars/*", "Worker"],
}
RULES = Path(__file__).parents[3] / "crates/operations/transactions.toml"
#: Each problem's code, by the longest fixed part of its message, which all languages share.
PROBLEMS = {
    max(re.split(r"\{\w+\}", problem["message"]), key=len): problem.get("code", name)
    for name, problem in tomllib.loads(RULES.read_text())["problems"].items()
}

ESTABLISH = """
local process = string.match(redis.call('INFO', 'server'), 'run_id:(%x+)')
redis.call('SET', 'leasehold:{hia}:life', process .. ' 0 1500')
"""


class Redis:
    def __init__(self) -> None:
        # The bound socket keeps outgoing connections off this port while the server is down.
        self.reservation = socket.socket()
        self.reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.reservation.bind(("127.0.0.1", 0))
        self.port = self.reservation.getsockname()[1]
        self.start()

    def start(self) -> None:
        """The server begins empty, and looks established so that holders cannot restore locks."""
        with tempfile.TemporaryDirectory() as folder:
            path = f"{folder}/socket"
            command = ["redis-server", "--bind", "127.0.0.1", "--port", "0", "--unixsocket", path]
            command = [*DIES_WITH_US, *command, "--save", ""]
            self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
            cli = ["redis-cli", "-s", path]
            while subprocess.run([*cli, "EVAL", ESTABLISH, "0"], capture_output=True).returncode:
                time.sleep(0.005)
            if subprocess.check_output([*cli, "CONFIG", "SET", "port", str(self.port)]) != b"OK\n":
                raise RuntimeError(f"redis-server cannot listen on the port {self.port}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Worker:
    def __init__(self, language: str, redis: Redis, books: Books) -> None:
        self.language, self.redis, self.books = language, redis, books
        self.relay = Relay(books.dialect, books.port)
        self.url = self.last_answer = ""

    async def start(self) -> None:
        self.url = self.url or self.books.url(await self.relay.listen())
        store = f"redis://127.0.0.1:{self.redis.port}?durability=none"
        arguments = [store, str(int(TTL * 1000)), self.url]
        command = [*DIES_WITH_US, *COMMANDS[self.language], *arguments]
        with open(f"bank-{self.books.dialect}-{self.language}.log", "a") as log:
            self.process = await asyncio.create_subprocess_exec(
                *command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log
            )

    async def ask(self, line: str) -> str:
        """Returns `ack`, the name of a transaction's problem, `error`, or `killed`."""
        process = self.process
        assert process.stdin and process.stdout
        process.stdin.write(f"{line}\n".encode())
        self.last_answer = answer = (await process.stdout.readline()).decode().strip()
        if not answer:
            if await process.wait() != -signal.SIGKILL:
                raise RuntimeError(f"the worker in {self.language} has crashed at `{line}`")
            return "killed"
        problems = (name for text, name in PROBLEMS.items() if text in answer)
        return answer if answer == "ack" else next(problems, "error")

    def send(self, sign: signal.Signals) -> None:
        """The signal also goes to the `leasehold pipe` of Go and Java, which renews the locks."""
        if self.process.returncode is None:
            found = subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True)
            for pid in [self.process.pid, *map(int, found.stdout.split())]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, sign)

    async def kill(self) -> None:
        # Otherwise the pipe could notice the death of its parent, and release the locks.
        self.send(signal.SIGSTOP)
        self.send(signal.SIGKILL)
        await self.process.wait()
