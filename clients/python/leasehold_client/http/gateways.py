"""Asks the gateways of a store in turn, over connections that are kept."""

from __future__ import annotations

import contextlib
import json
import math
import sys
import urllib.parse
from typing import TYPE_CHECKING

from ..errors import AWAY, Answer, Error, Unavailable, error_of
from ..logs import warn
from ..process import this_process
from ..steps import Steps, Wait, now
from ..version import __version__
from ..wire import GARBAGE, Connection, Host, NoAnswer, Unreachable, connect
from .answers import is_answer, parsed
from .queues import Queues

if TYPE_CHECKING:
    import ssl

ANSWER = 15.0  # seconds: how long an answer may take besides the wait
PROMPT = 3.0  # seconds: the same, for a caller that does not want to wait for ever
HANG_UP = 2.0  # seconds: how long a cancelled request waits for an answer that is on its way
IDLE = 60.0  # seconds: a gateway closes an idle connection after 75
MOST_BRIEF = 32  # requests at a time that do not wait. Each needs a descriptor
SETTLED = (409, 410, 422, 429, 501)  # answers of the store, and mistakes of the caller
NOTHING_DONE = ("#closing", "#overloaded")  # problems without an effect, except for a place
CLAIMS = ("/acquire", "/campaign", "/begin")
AGENT = f"leasehold-client/{__version__} (python {sys.version_info[0]}.{sys.version_info[1]})"


def quoted(key: str) -> str:
    return urllib.parse.quote(key, safe="")


class Gateway:
    """One address, and its idle connections."""

    def __init__(self, address: str, token: str | None, tls: ssl.SSLContext | None) -> None:
        url = urllib.parse.urlsplit(address)
        self.name, self._base = url.netloc, urllib.parse.quote(url.path.rstrip("/"), "/%:@+,=;")
        self._tls = tls if url.scheme == "https" else None
        self._host = Host(url.hostname or "", url.port or (80 if self._tls is None else 443))
        host = self.name if self.name.isascii() else self.name.encode("idna").decode()
        self._headers = f"Host: {host}\r\nUser-Agent: {AGENT}\r\n"
        if token is not None:
            self._headers += f"Authorization: Bearer {token}\r\n"
        self._idle: list[Connection] = []
        #: Only renewals use it, so that they need no new descriptor and no name server.
        self._reserved: list[Connection] = []
        self._heard = -math.inf
        #: The connections whose answer may be a grant.
        self.claiming: set[Connection] = set()

    def reserve(self) -> None:
        if not self._reserved:
            with contextlib.suppress(IndexError):
                self._reserved.append(self._idle.pop())

    def close(self) -> None:
        self._idle, self._reserved = [], []

    def _connection(self, until: float, renews: bool) -> Steps[Connection]:
        for kept in (self._reserved, self._idle) if renews else (self._idle,):
            with contextlib.suppress(IndexError):
                while True:
                    connection = kept.pop()
                    if now() < connection.used + IDLE and connection.is_idle():
                        return connection
                    connection.close()
        # A machine that is off does not refuse. The next gateway must get its turn soon.
        return (yield from connect(self._host, self._tls, min(until, now() + PROMPT)))

    def begin(
        self, path: str, body: Answer | None, until: float, renews: bool = False
    ) -> Steps[Connection]:
        """Sends a request."""
        head = f"{self._base}/{path} HTTP/1.1\r\n{self._headers}"
        if body is None:
            request = f"GET {head}\r\n"
        else:
            text = json.dumps({name: value for name, value in body.items() if value is not None})
            head += f"Content-Type: application/json\r\nContent-Length: {len(text)}\r\n"
            request = f"POST {head}\r\n{text}"
        connection = yield from self._connection(until, renews)
        connection.until = until
        yield from connection.send(request.encode())
        return connection

    def exchange(
        self, path: str, body: Answer | None, patience: float, probe: Probe | None = None
    ) -> Steps[tuple[int, Answer]]:
        renews = path == "v1/renew"
        connection = yield from self.begin(path, body, now() + patience, renews)
        if path.endswith(CLAIMS):
            self.claiming.add(connection)
        try:
            try:
                yield from self._until_answered(connection, probe)
            except (NoAnswer, GeneratorExit):
                raise
            except BaseException:
                if connection in self.claiming:
                    yield from self._give_back(connection, path)
                raise
            status = yield from connection.head()
            answer = parsed((yield from connection.body()))
        except BaseException:
            connection.close()
            raise
        finally:
            self.claiming.discard(connection)
        self._heard = connection.used = now()
        kept = self._reserved if renews and not self._reserved else self._idle
        if connection.is_reusable and len(kept) < MOST_BRIEF:
            kept.append(connection)
        return status, answer

    def _until_answered(self, connection: Connection, probe: Probe | None) -> Steps[None]:
        """A gateway may let a request wait. So another request tells whether it is frozen."""
        every = math.inf if probe is None else probe.limit / 2
        while True:
            if (yield Wait(min(connection.until, now() + every), connection.sock)):
                if connection.has_answer():
                    return
            elif now() >= connection.until:
                raise NoAnswer("timed out")
            elif probe is not None:
                is_heard = probe.path == "healthz" and now() < self._heard + every
                if not is_heard and not (yield from self._lives(probe)):
                    if connection.has_answer():
                        return
                    raise NoAnswer("it stands still, or its store does")
                every = min(every * 2, probe.limit * 2)

    def _lives(self, probe: Probe) -> Steps[bool]:
        try:
            return (yield from self.exchange(probe.path, None, probe.limit))[0] not in AWAY
        except Unreachable as error:
            # Without a descriptor, or while the gateway ends, the open request may still succeed.
            return "timed out" not in str(error)
        except NoAnswer:
            return False

    def _give_back(self, connection: Connection, path: str) -> Steps[None]:
        """Ends a request whose caller has gone. Nobody else could release its grant."""
        connection.hang_up()
        connection.until = now() + HANG_UP
        with contextlib.suppress(NoAnswer):
            yield from connection.head()
            answer = parsed((yield from connection.body()))
            stem, _, verb = path.rpartition("/")
            grant = answer.get("turn") or answer
            if isinstance(grant, dict) and (token := grant.get("token") or grant.get("place")):
                body = {"token": token, "fence": grant.get("fence") if verb == "begin" else None}
                ends_by = {"acquire": "release", "campaign": "resign", "begin": "end"}[verb]
                yield from self.exchange(f"{stem}/{ends_by}", body, HANG_UP)


class Probe:
    """A path that a working gateway answers within `limit` seconds."""

    def __init__(self, path: str = "healthz", limit: float = 2.0) -> None:
        self.path, self.limit = path, limit


class Gateways:
    """The gateways of one store."""

    def __init__(
        self, addresses: tuple[str, ...], token: str | None, tls: ssl.SSLContext | None
    ) -> None:
        self.all = [Gateway(address, token, tls) for address in addresses]
        self.best = 0  # the gateway that last carried out a request
        self._in_trouble = False
        self._brief = Queues(MOST_BRIEF)

    def ask(
        self, path: str, body: Answer | None, patience: float, probe: Probe | None = None
    ) -> Steps[tuple[float, Answer]]:
        """Asks the gateways in turn. Returns when the request was sent, and the answer. The answer
        is `doubtful` if a gateway may have carried out the request, and its answer was lost."""
        asking = self._ask(path, body, patience, probe)
        if path == "renew" or (body and body.get("wait_ms")):
            return asking
        return self._brief.in_turn(None, now() + patience, asking)

    def _ask(
        self, path: str, body: Answer | None, patience: float, probe: Probe | None
    ) -> Steps[tuple[float, Answer]]:
        first, doubtful, begun = self.best, False, now()
        wait = body.get("wait_ms", 0) / 1000 if body else 0.0
        refusal: Error | None = None
        for turn in range(len(self.all)):
            if path.endswith(CLAIMS):
                this_process().stop_if_ending()
            index = (first + turn) % len(self.all)
            gateway, sent = self.all[index], now()
            waited = min(wait, sent - begun)
            if body and wait:
                body["wait_ms"] = round((wait - waited) * 1000)  # the rest, after another gateway
            own = probe or (Probe() if len(self.all) > 1 else None)
            try:
                status, answer = yield from gateway.exchange(
                    f"v1/{path}", body, patience - waited, own
                )
                if status in (200, 202) and not is_answer(path, answer):
                    raise NoAnswer(GARBAGE)
            except NoAnswer as error:
                doubtful = doubtful or not isinstance(error, Unreachable)
                said = f"no answer from {gateway.name}: {error}"
                trouble: Error = Unavailable(said, answer={"doubtful": doubtful})
                continue
            is_known = str(answer.get("type")).endswith(NOTHING_DONE)
            doubtful = doubtful or (status in AWAY and not is_known)
            answer["doubtful"] = doubtful
            if status in (200, 202, 409):
                self.best = index
            if status in (200, 202):
                self._in_trouble &= path == "renew"  # its status says nothing about the holds
                return sent, answer
            trouble = error_of(answer, status or 500)
            if status in SETTLED:
                raise trouble
            if status not in AWAY:
                refusal = trouble  # the gateway may lack a token or a path that the others have
            place = answer.pop("place", None)  # it is a secret, and callers log the error
            if place is not None and body is not None:
                body["place"] = place  # it goes on at the next gateway
        raise refusal or trouble

    def outlast(self, error: Error | None) -> None:
        """Tells once of trouble before the next attempt. Otherwise a program would wait for a
        mistyped address without a word. None says that the trouble is over."""
        if error is None:
            self._in_trouble = False
        elif error.status not in (409, 410, 429) and not self._in_trouble:
            self._in_trouble = True
            if not this_process().is_left_behind():
                warn("the locks cannot be reached: %s", error)
