"""Copies an ASGI app's response as it is sent, so that the middleware can store it for replay."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, MutableMapping
from typing import Any

from ..generated import header as rules
from .stored import Headers, decode_headers, value_of

Message = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Message]]
Send = Callable[[Message], Awaitable[None]]


class Recorder:
    """Forwards and copies a response, delaying its last message until the result is recorded."""

    def __init__(self, request_body: bytes, receive: Receive, send: Send) -> None:
        self._unread, self._receive, self._send = [request_body], receive, send
        self._size, self._length = 0, ""
        self._delivered = asyncio.Event()
        self._grace: asyncio.TimerHandle | None = None
        self.status: int | None = None
        self.headers: Headers = []
        self.body = bytearray()
        self.is_complete = self.is_client_gone = False
        #: Whether the app was told to stop, in which case one of its threads may still be running.
        self.is_cancelled = False
        self.ended, self.recorded = asyncio.Event(), asyncio.Event()

    async def receive(self) -> Message:
        if self._unread:
            return {"type": "http.request", "body": self._unread.pop(), "more_body": False}
        if not self.is_client_gone:
            await self._receive()
            self.lose_client()
        # Report a disconnect only after the response or a grace period, because Django and
        # Starlette would cancel the work but not stop its thread.
        await self._delivered.wait()
        self.is_cancelled |= not self.is_complete
        return {"type": "http.disconnect"}

    def lose_client(self) -> None:
        if not self.is_client_gone and not self._delivered.is_set():
            self._grace = asyncio.get_running_loop().call_later(rules.GRACE_SECONDS, self.close)
        self.is_client_gone = True

    def close(self) -> None:
        self._delivered.set()
        if self._grace:
            self._grace.cancel()

    async def send(self, message: Message) -> None:
        is_last = False
        if message["type"] == "http.response.start":
            message = {**message, "headers": list(message.get("headers", ()))}
            self.status, self.headers = int(message["status"]), decode_headers(message["headers"])
            is_empty = self.status in rules.BODILESS_STATUSES
            self._length = "0" if is_empty else value_of(self.headers, "content-length")
        elif message["type"] == "http.response.body":
            chunk, is_last = message.get("body", b""), not message.get("more_body")
            self.body += chunk[: rules.MAX_STORED_BODY + 1 - len(self.body)]
            self._size += len(chunk)
        if is_last or str(self._size) == self._length:
            self.is_complete = True
            self.ended.set()
            await self.recorded.wait()
        try:
            await (asyncio.sleep(0) if self.is_client_gone else self._send(message))
        except OSError:  # signals a closed connection since ASGI 2.4
            self.lose_client()
        if is_last:
            self.close()
        elif self.is_client_gone and self._delivered.is_set():
            raise ConnectionResetError("the client disconnected")
