"""Calls the application's `credentials` callback whenever the native engine needs a password. The
engine handles caching, timeouts and retries."""

from __future__ import annotations

import contextlib
import threading
import time
import weakref
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from ..errors import Error, JsonObject
from ..process import this_process
from ..system import Bell, poll_sockets

if TYPE_CHECKING:
    from datetime import datetime


class Credentials:
    """Credentials for the store, as returned by a client's `credentials` function.

    `user` defaults to the user in the URL. The client requests new credentials before `expires_at`,
    which is a Unix time or a timezone-aware `datetime`.
    """

    def __init__(
        self, password: str, *, user: str | None = None, expires_at: float | datetime | None = None
    ) -> None:
        if not isinstance(password, str) or not isinstance(user, (str, type(None))):
            raise TypeError("the password and user in `Credentials` must be strings")
        if expires_at is not None and not isinstance(expires_at, (int, float)):
            if getattr(expires_at, "tzinfo", None) is None:
                raise TypeError("`expires_at` must be a Unix time or a timezone-aware datetime")
            expires_at = expires_at.timestamp()
        self.password, self.user, self.expires_at = password, user, expires_at

    def __repr__(self) -> str:
        return f"Credentials(<hidden>, user={self.user!r}, expires_at={self.expires_at!r})"


CredentialsCallback = Callable[[], "str | Credentials | Awaitable[str | Credentials]"]


def fetch_credentials(callback: CredentialsCallback, loop: Any) -> JsonObject:
    """Calls the callback. An async one runs in the application's loop, whose objects it may use."""
    given: Any = callback()
    if isinstance(given, Awaitable):
        import asyncio

        waiting = asyncio.wait_for(given, None)  # wraps any awaitable in a coroutine
        if loop is not None and loop.is_running():
            given = asyncio.run_coroutine_threadsafe(waiting, loop).result()
        else:
            given = asyncio.run(waiting)
    if isinstance(given, str):
        given = Credentials(given)
    if not isinstance(given, Credentials):
        raise TypeError(f"expected a password or `Credentials`, not {type(given).__name__}")
    fields: JsonObject = {"password": given.password, "user": given.user}
    if given.expires_at is not None:
        fields["expires_in_ms"] = round(min(max(0, given.expires_at - time.time()), 1e9) * 1000)
    return fields


class CredentialsSupplier:
    """A thread that supplies credentials to one engine. It reaches the callback only through a weak
    reference to `transport`, because the callback may refer to its own client."""

    #: The event loop of the latest async call.
    loop: Any = None

    def __init__(self, transport: Any, engine: Any) -> None:
        import socket

        self._engine, self._process = engine, this_process()
        self._wanted, self._stopped = transport.module.Bell(), Bell(socket)
        self._transport, self._serving = weakref.ref(transport), threading.Lock()

    def start(self) -> None:
        """Starts the thread. Racing or interrupted callers may start several, but only one serves.
        """
        self._transport = weakref.ref(self._transport(), self.stop)
        threading.Thread(target=self._serve, name="leasehold-credentials", daemon=True).start()

    def stop(self, _transport: object = None) -> None:
        self._engine = None
        if self._process is this_process():  # a forked child shares the bell
            self._stopped.ring()

    def _end(self, thread: threading.Thread) -> None:
        self.stop()
        thread.join(1.0)  # a sub-interpreter cannot exit while a thread runs

    def _serve(self) -> None:
        if not self._serving.acquire(blocking=False):
            return
        thread = threading.current_thread()
        self._process.last_words[self] = lambda: self._end(thread)
        with contextlib.suppress(Error):  # a green thread survives a fork
            while (ticket := self._next_ticket()) is not None:
                try:
                    name, respond = "leasehold-callback", self._respond
                    threading.Thread(target=respond, args=(ticket,), name=name, daemon=True).start()
                except RuntimeError:  # Python is exiting, and the last releases need credentials
                    self._respond(ticket)
        self._process.last_words.pop(self, None)

    def _next_ticket(self) -> Any:
        """Returns the id of the engine's next request for credentials, or None once stopped. It
        waits outside the engine, so that threads that take locks can drive the engine's runtime."""
        bells = [(self._wanted.fileno(), False), (self._stopped.ends[0].fileno(), False)]
        call = (engine := self._engine) and engine.ask('{"op":"credentials_wanted"}')
        while self._engine is not None:
            if (ticket := call.poll(self._wanted, 0, False)) is not ...:
                return ticket
            poll_sockets(bells, 60.0)
            self._wanted.take()
        return None

    def _respond(self, ticket: int) -> None:
        if (callback := getattr(self._transport(), "credentials", None)) is not None:
            try:
                self._send(ticket, fetch_credentials(callback, self.loop))
            except BaseException as error:
                with contextlib.suppress(Error):
                    self._send(ticket, {"error": f"{type(error).__name__}: {error}"})

    def _send(self, ticket: int, fields: JsonObject) -> None:
        import json

        if (engine := self._engine) is not None:
            engine.ask(json.dumps({"op": "credentials", "ticket": ticket, **fields})).wait(1.0)
