"""The bank's worker in Python. workers.py says what it does."""

import contextlib
import sys
from typing import Any
from urllib.parse import urlsplit

from leasehold_client import Client


def connect(url: str) -> Any:
    if url.startswith("postgres"):
        import psycopg2

        return psycopg2.connect(url, sslmode="disable", gssencmode="disable")
    import pymysql

    to = urlsplit(url)
    return pymysql.connect(
        host=to.hostname, port=to.port, user=to.username, database=to.path[1:], ssl_disabled=True
    )


def book(db: Any, number: int, source: int, target: int, amount: int) -> str:
    with db.cursor() as cursor:

        def balance(account: int) -> int:
            cursor.execute("SELECT balance FROM accounts WHERE id = %s", [account])
            return int(cursor.fetchone()[0])

        debited, credited = balance(source) - amount, balance(target) + amount
        cursor.execute("UPDATE accounts SET balance = %s WHERE id = %s", [debited, source])
        cursor.execute("INSERT INTO ledger VALUES (%s)", [number])
        cursor.execute("UPDATE accounts SET balance = %s WHERE id = %s", [credited, target])
    return "booked"


def handle(client: Client, ttl: float, db: Any, line: str) -> None:
    number, source, target, _ = transfer = [int(word) for word in line.split()[1:]]
    key, keys = f"transfers/{number}", [f"accounts/{source}", f"accounts/{target}"]

    def with_plain_locks(_held: object) -> str:
        with client.lock_all(keys, ttl=ttl):
            result = book(db, *transfer)
            db.commit()
        return result

    if line.startswith("fenced"):
        client.run_idempotent(
            key, lambda _: book(db, *transfer), connection=db, keys=keys, payload=line, ttl=ttl
        )
    else:
        client.run_idempotent(key, with_plain_locks, ttl=ttl)


def main(store: str, ttl_ms: str, url: str) -> None:
    client, db = Client(store), connect(url)
    for line in sys.stdin:
        try:
            handle(client, int(ttl_ms) / 1000, db, line.strip())
        except Exception as error:
            with contextlib.suppress(Exception):
                db.close()
            db = connect(url)
            print("nack", *str(error).split(), flush=True)
        else:
            print("ack", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
