"""Sends requests over persistent connections, and fails over between a store's gateways."""

from __future__ import annotations

import contextlib
import json
import math
import sys
import urllib.parse
from typing import TYPE_CHECKING, Any, NamedTuple

from ..background import Errand, background
from ..errors import AWAY, Answer, Error, Unavailable, error_of
from ..logs import warn
from ..process import this_process
from ..steps import Abandoned, Steps, Wait
from ..system import now
from ..version import __version__
from ..wire import GARBAGE, Connection, Host, NoAnswer, Unreachable, connect
from .answers import has_fields, has_places, is_answer, parsed
from .pools import ACQUIRE_ANY, places_of, pool_request
from .queues import Queues

if TYPE_CHECKING:
    import ssl

ANSWER = 15.0  # seconds allowed for a response, in addition to the wait
PROMPT = 3.0  # seconds: the connect timeout, and the initial response timeout
RESPONSE = 1.0  # seconds: the response timeout once a gateway has responded
SLOWEST = 5  # response timeouts allowed for one request while the store serves others
HANG_UP = 2.0  # seconds that program exit waits for the response to a withdrawn request
LINGER = 30.0  # seconds that background cleanup continues after a withdrawn request
MOST_LINGERING = 128  # connections that may wait for LINGER
IDLE = 60.0  # seconds, because a gateway closes idle connections after 75
MOST_BRIEF = 32  # concurrent requests without a wait. Each needs a file descriptor
SETTLED = (409, 410, 422, 429, 501)  # final statuses: store decisions and caller errors
PASSING = (302, 307, 404, 408, 421, 429)  # statuses from a proxy that can mean an outage
NOTHING_DONE = ("#closing", "#overloaded")  # problems with no effect, except on a queue position
CLAIMS = ("/acquire", "/campaign", "/begin", f"/{ACQUIRE_ANY}")
AGENT = f"leasehold-client/{__version__} (python {sys.version_info[0]}.{sys.version_info[1]})"


def quoted(key: str) -> str:
    return urllib.parse.quote(key, safe="")


class Gateway:
    """One gateway address and its idle connections."""

    def __init__(
        self, address: str, token: str | None, tls: ssl.SSLContext | None, timeout: float | None
    ) -> None:
        url = urllib.parse.urlsplit(address)
        self.name, self._base = url.netloc, urllib.parse.quote(url.path.rstrip("/"), "/%:@+,=;")
        self._tls = tls if url.scheme == "https" else None
        self._host = Host(url.hostname or "", url.port or (80 if self._tls is None else 443))
        host = self.name if self.name.isascii() else self.name.encode("idna").decode()
        self._headers = f"Host: {host}\r\nUser-Agent: {AGENT}\r\n"
        if token is not None:
            self._headers += f"Authorization: Bearer {token}\r\n"
        self._idle: list[Connection] = []
        #: Reserved for renewals, so that they need no new file descriptor or DNS lookup.
        self._reserved: list[Connection] = []
        self._heard = -math.inf
        #: When a response last proved that the store is responding too.
        self.served = -math.inf
        self._timeout, self._lingering = timeout, 0
        self._asking_store: Errand | None = None

    @property
    def response_timeout(self) -> float:
        return self._timeout or (RESPONSE if self._heard > -math.inf else PROMPT)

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
        # A powered-off machine does not refuse connections, so time out early and fail over.
        return (yield from connect(self._host, self._tls, min(until, now() + PROMPT)))

    def begin(
        self, path: str, body: Answer | None, until: float, renews: bool = False
    ) -> Steps[Connection]:
        """Sends a request, and returns the connection to read the response from."""
        head = f"{self._base}/{path} HTTP/1.1\r\n{self._headers}"
        if body is None:
            request = f"GET {head}\r\n"
        else:
            given = {name: value for name, value in body.items() if value is not None}
            text = json.dumps(pool_request(given) if path == f"v1/{ACQUIRE_ANY}" else given)
            head += f"Content-Type: application/json\r\nContent-Length: {len(text)}\r\n"
            request = f"POST {head}\r\n{text}"
        connection = yield from self._connection(until, renews)
        connection.until = until
        yield from connection.send(request.encode())
        return connection

    def exchange(
        self,
        path: str,
        body: Answer | None,
        patience: float,
        probe: Probe | None = None,
        until: float = math.inf,
    ) -> Steps[tuple[int, Answer]]:
        """Sends a request and reads the response. The response timeout applies after `until`."""
        renews, last = path == "v1/renew", now() + patience
        connected_by = min(last, max(until, now()) + self.response_timeout)
        connection = yield from self.begin(path, body, connected_by, renews)
        try:
            connection.until = last
            yield from self._until_answered(connection, probe, until)
            connection.until = min(last, max(until, now()) + self.response_timeout)
            status, said = yield from connection.whole()
        except (Abandoned, NoAnswer) as error:
            # A queue token (`place`) gets the same grant at every gateway, so the caller handles
            # it.
            if path.endswith(CLAIMS) and body and not body.get("place"):
                connection.hang_up()
                giving_back = background().add(self._give_back(connection, path), lasts=True)
                if isinstance(error, Abandoned):
                    yield Wait(now() + HANG_UP, signal=giving_back.done)
            else:
                connection.close()
            raise
        self._heard = connection.used = now()
        if status in (200, 202, 409) and path.startswith("v1/") and not renews:
            self.served = now()
        kept = self._reserved if renews and not self._reserved else self._idle
        if connection.is_reusable and len(kept) < MOST_BRIEF:
            kept.append(connection)
        return status, parsed(said)

    def _until_answered(
        self, connection: Connection, probe: Probe | None, until: float
    ) -> Steps[None]:
        """Waits for the response, and probes to distinguish a long poll from a frozen gateway."""
        every = math.inf if probe is None else probe.limit / 2
        sent, doubted = now(), -math.inf
        probe_at = sent + every
        while True:
            timeout, quiet = self.response_timeout, max(until, sent, self.served)
            # Time the remainder from the probe, because this process may have been paused.
            look_at = quiet + timeout / 3 if doubted <= quiet else doubted + timeout * 2 / 3
            if doubted > quiet:
                look_at = min(look_at, now() + timeout / 3)
            if (yield Wait(min(connection.until, probe_at, look_at), connection.sock)):
                if connection.has_answer():
                    return
            elif now() >= connection.until:
                raise NoAnswer("timed out")
            elif self.served > quiet:
                continue
            elif doubted > quiet and now() >= doubted + timeout * 2 / 3:
                raise NoAnswer(f"timed out: the gateway or its store was silent for {timeout:g} s")
            elif now() >= look_at:
                doubted = doubted if doubted > quiet else now()
                if self._asking_store is None or self._asking_store.done.is_set:
                    self._asking_store = background().add(self._ask_store(timeout))
            elif probe is not None and now() >= probe_at:
                is_needed = now() >= self._heard + every and now() + probe.limit < until
                if is_needed and not (yield from self._lives("healthz", probe.limit)):
                    if connection.has_answer():
                        return
                    raise NoAnswer("the gateway is still not responding")
                every = min(every * 2, probe.limit * 2)
                probe_at = now() + every

    def _ask_store(self, limit: float) -> Steps[None]:
        if (yield from self._lives("readyz", limit)):
            self.served = now()

    def _lives(self, path: str, limit: float) -> Steps[bool]:
        try:
            return (yield from self.exchange(path, None, limit))[0] not in AWAY
        except Unreachable as error:
            # The pending request may still succeed if descriptors ran out or the gateway is
            # shutting down.
            return "timed out" not in str(error)
        except NoAnswer:
            return False

    def _give_back(self, connection: Connection, path: str, limit: float = HANG_UP) -> Steps[None]:
        """Releases a late grant for an abandoned request, whose token no other code knows."""
        connection.until = now() + limit
        self._lingering += 1
        try:
            answer = parsed((yield from connection.whole())[1])
        except NoAnswer:
            is_silent = limit == HANG_UP and now() >= connection.until
            if is_silent and self._lingering <= MOST_LINGERING:
                background().add(self._give_back(connection, path, LINGER))
            else:
                connection.close()
            return
        finally:
            self._lingering -= 1
        connection.close()
        for ends_by, body in ends_of(path, answer):
            with contextlib.suppress(NoAnswer):
                yield from self.exchange(ends_by, body, ANSWER)


def ends_of(path: str, answer: Answer) -> list[tuple[str, Answer]]:
    """Returns the requests that release whatever the request to `path` acquired."""
    stem, _, verb = path.rpartition("/")
    grant = answer.get("turn") or answer
    if has_places(answer):
        claims = places_of(None, [*answer["places"], *([answer] if "token" in answer else [])])
    elif not has_fields(grant, key=str) or not (token := grant.get("token") or grant.get("place")):
        return []
    elif verb == "campaign":
        return [(f"{stem}/resign", {"token": token})]
    elif stem.startswith("v1/jobs/"):
        return [(f"{stem}/end", {"token": token, "fence": grant.get("fence")})]
    else:
        claims = [(grant["key"], token)]
    return [(f"v1/locks/{quoted(key)}/release", {"token": token}) for key, token in claims]


class Probe(NamedTuple):
    """A health check. A gateway is considered frozen unless it responds within `limit` seconds."""

    limit: float = 2.0


class Gateways:
    """The gateways of one store."""

    def __init__(
        self,
        addresses: tuple[str, ...],
        token: str | None,
        tls: ssl.SSLContext | None,
        timeout: float | None,
    ) -> None:
        self.all = [Gateway(address, token, tls, timeout) for address in addresses]
        self.best = 0  # the gateway that last served a request
        self.response_timeout = timeout or RESPONSE
        self._in_trouble = False
        #: First path segments that are known to reach a gateway.
        self._routes: set[str] = set()
        self._brief = Queues(MOST_BRIEF)
        #: For each queue and gateway, when a request last timed out, and its error.
        self._silences: dict[tuple[str, int], tuple[float, str]] = {}

    def patience(self, left: float) -> float:
        """Returns the time allowed for a response in addition to the long poll, given the seconds
        that will be `left` of the caller's wait."""
        slowest = SLOWEST * self.response_timeout
        return min(max(ANSWER, slowest), max(0.0, left) + slowest)

    def ask(
        self,
        path: str,
        body: Answer | None,
        patience: float,
        probe: Probe | None = None,
        until: float = math.inf,
    ) -> Steps[tuple[float, Answer]]:
        """Tries each gateway in turn, and returns the send time and the response. The response is
        `doubtful` if a gateway may have executed the request but its response was lost."""
        if path == "renew" or (body and body.get("wait_ms")):
            return self._ask(path, body, patience, probe, until, None)
        # Separate queues keep a single attempt from waiting behind slower requests or due jobs.
        if path.startswith("jobs/") and path.endswith("/begin"):
            queue, latest = "jobs", now() + ANSWER
        else:
            queue, latest = ("tries", math.inf) if until <= now() else ("others", until)
        asking = self._ask(path, body, patience, probe, until, (queue, now()))
        return self._brief.in_turn(queue, latest, asking)

    def _exchange(
        self, index: int, queued: tuple[str, float] | None, *request: Any
    ) -> Steps[tuple[int, Answer]]:
        """Fails queued requests after one of them times out, so that each need not time out too."""
        gateway, sent = self.all[index], now()
        queue, since = queued or ("", math.inf)
        found, why = self._silences.get((queue, index), (-math.inf, ""))
        if found > max(since, gateway.served):
            raise Unreachable(why)
        try:
            return (yield from gateway.exchange(*request))
        except NoAnswer as error:
            if gateway.served < sent and ("timed out" in str(error) or "still" in str(error)):
                self._silences[queue, index] = (now(), str(error))
            raise

    def _ask(
        self,
        path: str,
        body: Answer | None,
        patience: float,
        probe: Probe | None,
        until: float,
        queued: tuple[str, float] | None,
    ) -> Steps[tuple[float, Answer]]:
        first, doubtful, begun, route = self.best, False, now(), path.partition("/")[0]
        wait = body.get("wait_ms", 0) / 1000 if body else 0.0
        refusal: Error | None = None
        for turn in range(len(self.all)):
            index = (first + turn) % len(self.all)
            gateway, sent = self.all[index], now()
            waited = min(wait, sent - begun)
            if body and wait:
                body["wait_ms"] = round((wait - waited) * 1000)  # minus the time already waited
            own = probe or (Probe() if len(self.all) > 1 else None)
            try:
                request = (f"v1/{path}", body, patience - waited, own, until)
                status, answer = yield from self._exchange(index, queued, *request)
                if status in (200, 202) and not is_answer(path, answer):
                    raise NoAnswer(GARBAGE)
            except NoAnswer as error:
                doubtful = doubtful or not isinstance(error, Unreachable)
                if doubtful:
                    self._routes.add(route)
                said = f"no response from {gateway.name}: {error}"
                trouble: Error = Unavailable(said, answer={"doubtful": doubtful})
                continue
            is_known = str(answer.get("type")).endswith(NOTHING_DONE)
            doubtful = doubtful or (status >= 500 and status != 501 and not is_known)
            is_of_gateway = status in (200, 202) or "#" in str(answer.get("type"))
            if is_of_gateway or doubtful:
                self._routes.add(route)
            if not is_of_gateway and route in self._routes and (status in PASSING or status > 504):
                # Traefik, for example, returns 404 while the gateway's container restarts.
                status, answer = 502, {"detail": f"a proxy returned HTTP {status}"}
            answer["doubtful"] = doubtful
            if status in (200, 202, 409):
                self.best = index
            if status in (200, 202):
                self._in_trouble &= path == "renew"  # a batch's status says nothing about its holds
                return sent, answer
            trouble = error_of(answer, status or 500)
            if status in SETTLED:
                raise trouble
            if status not in AWAY:
                refusal = trouble  # this gateway may lack a token or path that others have
            place = answer.pop("place", None)  # it is a secret, and callers log the error
            if place is not None and body is not None:
                body["place"] = place  # keep the queue position at the next gateway
        raise refusal or trouble

    def tidy_up(self, steps: Steps[Any], error: BaseException) -> Steps[None]:
        """Cleans up after a failed acquisition. Unless the gateways are unavailable, this waits for
        the cleanup, so that the caller finds the keys free."""
        errand = background().add(steps, lasts=True)
        if not isinstance(error, Unavailable):
            yield Wait(now() + self.response_timeout, signal=errand.done)

    def outlast(self, error: Error | None) -> None:
        """Logs one warning per outage before a retry, so that a mistyped address does not cause a
        silent wait. None marks the outage as over."""
        if error is None:
            self._in_trouble = False
        elif error.status not in (409, 410, 429) and not self._in_trouble:
            self._in_trouble = True
            if this_process().ending_thread is None:
                warn("the lock service cannot be reached: %s", error)
