"""A client retries and follows a 307 that comes after the work, and one that comes before it."""

from __future__ import annotations

import asyncio
import os
from typing import Any
from urllib.parse import urlsplit

from leasehold_client import Client
from leasehold_client.asgi import IdempotencyMiddleware

orders: list[str] = []


async def shop(scope: Any, receive: Any, send: Any) -> None:
    await receive()
    status, headers = 307, [(b"location", b"http://www.shop.test/orders")]
    if scope["path"] == "/receipt":
        status, headers = 200, []
    elif (b"host", b"www.shop.test") in scope["headers"]:
        orders.append("tea")
        headers = [(b"location", b"http://www.shop.test/receipt")]
    await send({"type": "http.response.start", "status": status, "headers": headers})
    await send({"type": "http.response.body", "body": b""})


async def post(app: IdempotencyMiddleware, url: str, key: bytes) -> int:
    """Follows up to five redirects, and returns the last status."""
    sent: list[Any] = []

    async def receive() -> Any:
        return {"type": "http.request", "body": b"{}"}

    async def send(message: Any) -> None:
        if message["type"] == "http.response.start":
            sent.append(message)

    for _ in range(5):
        parts = urlsplit(url)
        headers = [(b"host", parts.netloc.encode()), (b"idempotency-key", key)]
        scope = {"type": "http", "method": "POST", "path": parts.path, "headers": headers}
        await app(scope, receive, send)
        if not (url := dict(sent[-1]["headers"]).get(b"location", b"").decode()):
            break
    return int(sent[-1]["status"])


with Client(os.environ["LEASEHOLD_STORE"]) as client:
    guarded = IdempotencyMiddleware(shop, client=client, caller=lambda _: "customer-1")
    for host in ("www.shop.test", "shop.test"):
        orders.clear()
        for _ in range(3):
            status = asyncio.run(post(guarded, f"http://{host}/orders", host.encode()))
            assert (status, orders) == (200, ["tea"]), (host, status, orders)
        print(host, status, orders)
