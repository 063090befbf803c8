"""Stores or replays typed results, HTTP responses and transactions, and prints the outcomes.

Arguments: the URL of a gateway, and the path of a SQLite file or the URL of a PostgreSQL database.
Releases have stored these ids, so do not change them.
"""

import asyncio
import datetime
import decimal
import sqlite3
import sys
import uuid

from leasehold_client import Client, Stale, create_transaction_tables
from leasehold_client.asgi import IdempotencyMiddleware

KEEP = 3650 * 86400
TYPED = {
    "amount": decimal.Decimal("10.50"),
    "id": uuid.UUID(int=7),
    "at": datetime.datetime(2026, 1, 2, 3, 4, 5, tzinfo=datetime.timezone.utc),
    "parts": (b"\x00\xff", {1}, datetime.timedelta(seconds=90)),
}


def work(_held):
    print("ran")
    return TYPED


async def handler(scope, _receive, send):
    print("ran")
    body = {"/text": "café".encode(), "/binary": bytes(range(256)), "/large": b"x" * 20_000}
    headers = [(b"content-type", b"application/octet-stream"), (b"location", b"/orders/7")]
    await send({"type": "http.response.start", "status": 201, "headers": headers})
    await send({"type": "http.response.body", "body": body[scope["path"]]})


async def post(path):
    async def receive():
        return {"type": "http.request", "body": b"order"}

    sent = []

    async def send(message):
        sent.append(message)

    app = IdempotencyMiddleware(handler, client=client, caller=lambda _: "user-1", keep=KEEP)
    headers = [(b"idempotency-key", b"k-1")]
    await app({"type": "http", "method": "POST", "path": path, "headers": headers}, receive, send)
    status, headers, body = sent[0]["status"], dict(sent[0]["headers"]), sent[1]["body"]
    # A success that was stored without its body is replayed as an error. Print what was stored.
    if b"response-unavailable" in body:
        status, body = int(headers.pop(b"idempotent-status")), b""
        headers[b"content-length"] = b"0"
        del headers[b"content-type"]
    print(path, status, sorted(headers.items()), None)
    print(path, None, [], body)


def connect(address):
    if not address.startswith("postgres"):
        return sqlite3.connect(address)
    import psycopg

    return psycopg.connect(address)


client, database = Client(sys.argv[1], response_timeout=30), connect(sys.argv[2])
print(ascii(client.run_idempotent("python/typed", work, keep=KEEP)))
for route in ("/text", "/binary", "/large"):
    asyncio.run(post(route))

create_transaction_tables(database)
options = {"connection": database, "keys": ["accounts/1"], "payload": "ten", "keep": KEEP}
print(ascii(client.run_idempotent("transfer/1", work, **options)))
try:
    with client.transaction("accounts/2", database):
        print("ran")
    # Later runs find the token of a holder that they can never overtake.
    database.execute(f"UPDATE leasehold_fences SET fence = {2**62} WHERE resource = 'accounts/2'")
    database.commit()
except Stale:
    print("stale")
