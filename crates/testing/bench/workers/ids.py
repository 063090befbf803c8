"""The benchmark's worker for idempotency keys in bulk.

    ids.py REDIS_PORT PIPE_PROGRAM COUNT

It records COUNT ids with raw commands and then through the pipe, and sends the latter again. It
prints the row of the `ids` table.
"""

import json
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

import redis

BATCH_SIZE = 64
HASH = "f" * 64
RESULT = '"ch_3PqXyZ2eZvKYlo2C1abcdefg"'

Deliver = Callable[[list[str]], None]


def measure(server: redis.Redis, count: int, deliver: Deliver) -> tuple[float, float]:
    """Returns the total seconds, and the server's added memory per id in bytes."""
    deliver(["warm-up"])
    before, began = server.info("memory")["used_memory"], time.monotonic()
    for first in range(0, count, BATCH_SIZE):
        deliver([f"webhooks/evt_{n:012}" for n in range(first, min(first + BATCH_SIZE, count))])
    took = time.monotonic() - began
    return took, (server.info("memory")["used_memory"] - before) / count


def main(port: int, program: str, count: int) -> None:
    with (
        subprocess.Popen([program, "pipe"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as pipe,
        socket.create_connection(("127.0.0.1", port)) as connection,
    ):

        def send(requests: list[dict[str, Any]]) -> list[Any]:
            assert pipe.stdin and pipe.stdout
            lines = [json.dumps({"id": n, **it}) + "\n" for n, it in enumerate(requests)]
            pipe.stdin.write("".join(lines).encode())
            pipe.stdin.flush()
            values: list[Any] = []
            while len(values) < len(requests):
                if "id" in (line := json.loads(pipe.stdout.readline())):
                    assert "value" in line, line
                    values.append(line["value"])
            return values

        def begin(keys: list[str]) -> list[int]:
            begun = send([{"op": "idempotent", "key": key, "fingerprint": HASH} for key in keys])
            return [it["holds"][0]["hold"] for it in begun if "holds" in it]

        def new(keys: list[str]) -> None:
            holds = begin(keys)
            assert len(holds) == len(keys), "a new id was reported as known"
            send([{"op": "finish", "hold": hold, "result": RESULT} for hold in holds])

        def known(keys: list[str]) -> None:
            assert not begin(keys), "a known id was reported as new"

        def raw(keys: list[str]) -> None:
            for command in ("SET {} working NX EX 30\r\n", f"SET {{}} {RESULT} EX 86400\r\n"):
                connection.sendall("".join(map(command.format, keys)).encode())
                for _ in keys:
                    replies.readline()

        # With a database for each side, each pays for the growth of its own hash tables.
        send([{"op": "open", "protocol": 1, "store": f"redis://127.0.0.1:{port}/1"}])
        server, replies = redis.Redis("127.0.0.1", port), connection.makefile("rb")
        raw_time, raw_bytes = measure(server, count, raw)
        new_time, new_bytes = measure(server, count, new)
        known_time, _ = measure(server, count, known)
    figures = (f"{it:.2f}" for it in (raw_time, new_time, raw_time / new_time, known_time))
    print(*figures, round(new_bytes), round(raw_bytes), sep="\t")


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2], int(sys.argv[3]))
