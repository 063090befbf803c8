"""Reads a lock's or election's server-sent events from gateways, for `events` and `observe`."""

from __future__ import annotations

from ..errors import Denied, JsonObject, error_of
from ..logs import warn
from ..steps import Backoff, Steps
from ..system import now
from ..wire import MAX_RESPONSE_BYTES, BadCertificate, Connection, NoAnswer
from .gateways import REQUEST_TIMEOUT, Gateways
from .responses import parsed


class GatewayFeed:
    """An event stream that fails over to the next gateway."""

    def __init__(self, gateways: Gateways, path: str) -> None:
        self._gateways, self._path, self._index = gateways.all, path, gateways.best
        self._connection: Connection | None = None
        self._text = b""
        self._last: JsonObject | None = None
        self._is_first = True  # a new stream often repeats the last event
        self._failures, self._backoff = 0, Backoff(2.0)

    def next(self) -> Steps[JsonObject]:
        while True:
            gateway = self._gateways[self._index % len(self._gateways)]
            try:
                if self._connection is None:
                    connection = yield from gateway.begin(
                        self._path, None, now() + 2 * REQUEST_TIMEOUT
                    )
                    yield from self._accept(connection)
                    self._connection, self._text, self._is_first = connection, b"", True
                event = yield from self._read(self._connection)
            except NoAnswer as error:
                self._failures += 1 if self._connection is None or self._is_first else 0
                if isinstance(error, BadCertificate) and self._failures >= len(self._gateways):
                    raise Denied(f"cannot connect to {gateway.name}: {error}", 401) from None
                if self._failures == len(self._gateways):
                    warn("the event stream from %s failed: %s", gateway.name, error)
                self._connection, self._index = None, self._index + 1
                yield self._backoff.sleep()
                continue
            is_known, self._is_first = self._is_first and event == self._last, False
            self._failures = 0
            if not is_known:
                self._last, self._backoff = event, Backoff(2.0)
                return event

    def _accept(self, connection: Connection) -> Steps[None]:
        status = yield from connection.head()
        if status != 200:
            error = error_of(parsed((yield from connection.body())), status or 500)
            is_last = self._failures + 1 >= len(self._gateways)
            is_restarting = status == 404 and self._last is not None and "type" not in error.answer
            if status in (400, 401, 403, 404, 422, 501) and is_last and not is_restarting:
                raise error
            raise NoAnswer(str(error))

    def _read(self, connection: Connection) -> Steps[JsonObject]:
        while True:
            while b"\n" in self._text:
                line, _, self._text = self._text.partition(b"\n")
                if line.startswith(b"data: ") and "event" in (event := parsed(line[6:])):
                    return event
            connection.until = now() + 2 * REQUEST_TIMEOUT  # the gateway sends data every 15 s
            piece = yield from connection.read_chunk()
            if not piece or len(self._text) > MAX_RESPONSE_BYTES:
                raise NoAnswer("the stream was closed, or an event was too long")
            self._text += piece
