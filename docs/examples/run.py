#!/usr/bin/env python3
"""Runs the examples of one language, each on a new store, and compares them with output/NAME.txt.

    docs/examples/run.py COMMAND…

In the command, {name} and {Name} stand for the name of an example. It needs psql, and either the
PostgreSQL of clients/databases.sh or the URL of an empty database in EXAMPLES_DATABASE.

In an output, each line with `#` begins another start of the program, with the VARIABLE=value of
this line. If the line has "until you stop", the program gets TERM when it has printed all lines.
"""

import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
import uuid
from pathlib import Path

HERE = Path(__file__).resolve().parent
# The test program of Rust prints these lines before an example.
NOISE = ("", "running 1 test")
ACCOUNTS = "CREATE TABLE accounts AS SELECT 7 AS id, 100::bigint AS balance"
RESULT = "SELECT balance, resource FROM accounts, leasehold_fences"


def psql(url: str, sql: str) -> str:
    return subprocess.check_output(["psql", "-qXAt", "-c", sql, url], text=True).strip()


def create_database(is_for_shell: bool) -> dict[str, str]:
    """The variables that lead to a new database with an account."""
    if not (url := os.environ.get("EXAMPLES_DATABASE")):
        server = f"postgresql://127.0.0.1:{os.environ['TEST_POSTGRES_PORT']}"
        name = f"examples_{uuid.uuid4().hex}"
        psql(f"{server}/postgres?user=postgres", f"CREATE DATABASE {name}")
        url = f"{server}/{name}?user=postgres"
    if is_for_shell:
        tables = [subprocess.check_output(["leasehold", "fence", "sql"], text=True)]
    else:
        with (HERE / "../../crates/operations/transactions.toml").open("rb") as file:
            tables = tomllib.load(file)["dialects"]["postgres"]["tables"]
    psql(url, ";".join([ACCOUNTS, *tables]))
    return {"DATABASE_URL": url, "JDBC_URL": f"jdbc:{url}"}


def start(command: list[str], variables: dict[str, str], output: str) -> None:
    wanted = output.splitlines()
    title = wanted.pop(0) if output.startswith("#") else ""
    is_endless = "until you stop" in title
    env = os.environ | variables | dict(re.findall(r"(\w+)=(\w+)", title))
    env.pop("PYTHONUNBUFFERED", None)  # it would mix the lines of threads
    printed: list[str] = []
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as program:
        limit = threading.Timer(120, program.kill)
        limit.daemon = True
        limit.start()
        for text in program.stdout or []:
            # The fencing tokens of a new store begin at its time in microseconds.
            line = re.sub(r"\b\d{16}\b", "<number>", text.rstrip("\n"))
            if line not in NOISE and not (is_endless and line in printed):
                printed.append(line)
                if is_endless and len(printed) == len(wanted):
                    printed.sort()
                    program.terminate()
        code = program.wait()
        limit.cancel()
    # These two report the signal after an orderly stop.
    stopped = {"sh": -signal.SIGTERM, "java": 128 + signal.SIGTERM}.get(command[0], 0)
    if printed != wanted or code not in (0, stopped if is_endless else 0):
        sys.exit(f"{command} {title}\nexit code: {code}\nprinted:  {printed}\nexpected: {wanted}")


def main(command: list[str]) -> None:
    database = create_database(is_for_shell=command[0] == "sh")
    outputs = sorted(HERE.glob("output/*.txt"))
    for output in outputs:
        name = output.stem
        # Both starts of the job must be in one period, and a period ends at 03:00 UTC.
        if name == "job" and (rest := (3 * 3600 - time.time()) % 86400) < 60:
            time.sleep(rest)
        words = [word.format(name=name, Name=name.title()) for word in command]
        with tempfile.TemporaryDirectory() as home:
            store = {"LEASEHOLD_STORE": f"sqlite:{home}/locks.db", "XDG_CONFIG_HOME": home}
            for part in re.split(r"\n(?=#)", output.read_text(encoding="utf-8")):
                start(words, database | store, part)
    left = psql(database["DATABASE_URL"], RESULT)
    if left != "110|accounts/7":
        sys.exit(f"The transaction has not committed its balance and its token: {left!r}")
    print(f"{len(outputs)} examples print what the guides show.")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1:])
