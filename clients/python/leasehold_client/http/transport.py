"""The gateway transport, which implements the client's calls as HTTP requests.

A wait is a series of long polls. Each response has either a grant, or a queue token (`place`) that
keeps the caller's position in the next poll.
"""

from __future__ import annotations

import contextlib
import math
import os
import re
import socket
import time
import urllib.parse
from typing import TYPE_CHECKING, Any

from ..background import CLEANUP_TIMEOUT, BackgroundTask, background
from ..errors import (
    OUTAGE_STATUSES,
    Error,
    Invalid,
    JsonObject,
    Lost,
    NotAcquired,
    Unavailable,
    closed_during_wait,
    not_acquired,
)
from ..logs import warn
from ..process import this_process
from ..steps import Abandoned, Backoff, Steps, Wait
from ..system import now
from ..transport import (
    MAX_ENCLOSING_HOLDS,
    Feed,
    HoldHandle,
    LockRequest,
    RateRequest,
    Terms,
    release_all,
)
from ..wishes import Fields, deadline_of, in_millis
from .deadlocks import FIRST_POLL_TIMEOUT, DeadlockDetection
from .feeds import GatewayFeed
from .gateways import FINAL_STATUSES, LATE_CLEANUP_TIMEOUT, REQUEST_TIMEOUT, Gateways, quoted
from .lost_responses import LostResponseTracker
from .permits import RateLimiter
from .pools import ACQUIRE_ANY, places_of
from .queues import Queues
from .renewals import Lease, Renewals

if TYPE_CHECKING:
    import ssl

POLL = 50.0  # seconds: the longest long poll
ID_POLL = 2.0  # for idempotency keys, where a gateway only reports an outage after the poll
MAX_LONG_POLLS = 128  # concurrent long polls. Additional callers retry without waiting
MAX_RELEASE_ROUNDS = 3  # how often a multi-key caller releases all its keys to wait for a busy one
MAX_NESTED_WAITERS = 64  # nested waiters per key that contact a gateway instead of queuing locally
LOCK_PATHS = ("locks/{}/acquire", "locks/{}/release")
ELECTION_PATHS = ("elections/{}/campaign", "elections/{}/resign")
POOL_PATHS = (ACQUIRE_ANY, LOCK_PATHS[1])
#: Waiters with only these fields may queue inside this process. Others must reach the store
#: immediately, because with `newest` or `sequence` they have to supersede older waiters.
QUEUEABLE_FIELDS = {"note", "shared", "slots", "stored_slots", "units"}
#: An address that is inherited from the CLI may have its file options, which select no locks.
PLAIN_ADDRESS = re.compile(r"[^?#]*(\?((ca|cert|key|credentials_file)=[^?;&#]*(&|$))*)?")


def local_zones() -> list[str]:
    """`CRON_TZ` and this host's winter and summer offsets, without UTC. From these, the gateway
    decides whether a cron expression needs a zone."""
    offsets = [time.strftime("%z", time.localtime(time.time() + days * 86400)) for days in (0, 182)]
    return [zone for zone in (os.environ.get("CRON_TZ"), *offsets) if zone and zone != "+0000"]


def checked_tls(
    addresses: tuple[str, ...], token: str | None, tls: ssl.SSLContext | None
) -> ssl.SSLContext | None:
    """Validates the gateway settings, and returns the TLS context to use."""
    for address in addresses:
        if re.fullmatch(r"([\w.-]+|\[[\da-f:]+\]):\d{1,5}(/\d*)?", address):
            raise ValueError(
                f'the address has no scheme. Use Client("redis://{address}") or another store\'s '
                f'URL, or Client("http://{address}") for a gateway.'
            )
    if not all(map(is_http_address, addresses)):
        message = "invalid gateway address. Use the form http://127.0.0.1:7600, without a password"
        store = "A store URL, such as redis://localhost, cannot be combined with other addresses."
        raise ValueError(f"{message}. {store}")
    if not all(PLAIN_ADDRESS.fullmatch(address) for address in addresses):
        raise ValueError(
            "a gateway address cannot have options or a fragment. Remove them, and set options "
            "such as `prefix` in the gateway's own store URL."
        )
    if token is not None and not (token.isascii() and token.isprintable()):
        raise ValueError("the token must be printable ASCII. Check for a trailing newline.")
    secure = [urllib.parse.urlsplit(address).scheme == "https" for address in addresses]
    if tls is not None and not all(secure):
        raise ValueError("`tls` has no effect on an http:// address. Use https://.")
    if tls is None and any(secure):
        import ssl  # some Python builds lack it

        return ssl.create_default_context()  # once, because it takes 50 ms
    return tls


def is_http_address(address: str) -> bool:
    with contextlib.suppress(ValueError):  # the port is not a number
        url = urllib.parse.urlsplit(address)
        # `@` indicates a password, but gateways use tokens.
        has_host = bool(url.hostname) and url.port != 0 and "@" not in address
        return url.scheme in ("http", "https") and has_host
    return False


def millis(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds * 1000)


def terms_for_gateway(terms: Terms) -> JsonObject:
    if terms.max_hold is not None and not terms.max_hold > terms.ttl / 20:
        raise Invalid("`max_hold` must be longer than the grace period of TTL / 20", 422)
    return {"ttl_ms": millis(terms.ttl), "owner": terms.owner or process_name()}


def process_name() -> str:
    """Returns the default owner name. Under `leasehold run` it includes the outer holder, so that
    `leasehold why` can see that the run waits for this process."""
    own, outer = f"{socket.gethostname()}:{os.getpid()}", os.environ.get("LEASEHOLD_HOLDER", "")
    return f"{own} in {outer}" if 0 < len(outer) < 200 else own


def is_final(error: Error) -> bool:
    """Whether this rejection should not be retried."""
    return error._is("disagrees") or error._is("deadlock") or error._is("superseded")


def release_grant(grant: Any) -> Steps[bool]:
    """Releases whatever was granted to a caller that has gone. A skipped job has no lease."""
    leases = grant if isinstance(grant, list) else [grant]
    return release_all([it for it in leases if isinstance(it, Lease)])


class GatewayTransport:
    """The gateway transport. Public methods submit background tasks that run the private steps."""

    has_ended = False
    close_count = 0

    def __init__(
        self,
        addresses: tuple[str, ...],
        token: str | None,
        tls: ssl.SSLContext | None,
        response_timeout: float | None,
    ) -> None:
        self.gateways = Gateways(addresses, token, tls, response_timeout)
        self._renewals, self._limiter = Renewals(self.gateways), RateLimiter(self.gateways)
        self.name = " ".join(sorted(addresses))
        self._queues, self._nested_queues = Queues(), Queues(MAX_NESTED_WAITERS)
        self._waiting: set[int] = set()  # long polls in progress
        self._claims: set[BackgroundTask] = set()  # acquisitions in progress
        self._was_late = False  # whether a grant has arrived after its deadline

    def _claiming(self, steps: Steps[Any]) -> Steps[Any]:
        def listed() -> Steps[Any]:
            self._claims.add(task)
            try:
                if self.has_ended or task.close_count != self.close_count:
                    raise Abandoned
                return (yield from steps)
            except Abandoned:
                if not self.has_ended:
                    raise closed_during_wait() from None
                raise Invalid("cannot acquire a lock while the program is exiting") from None
            finally:
                self._claims.discard(task)

        task = BackgroundTask(listed(), release_grant)
        task.close_count = self.close_count
        try:
            return (yield task)
        except Error:
            this_process().stop_if_ending()
            raise

    def acquire(
        self, key: str, request: LockRequest, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle]:
        return self._claiming(self._queue(LOCK_PATHS, key, request, terms, wait))

    def campaign(
        self, key: str, request: LockRequest, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle]:
        return self._claiming(self._queue(ELECTION_PATHS, key, request, terms, wait))

    def acquire_all(
        self, keys: list[str], request: LockRequest, terms: Terms, wait: float | None
    ) -> Steps[list[HoldHandle]]:
        return self._claiming(self._claim_all(keys, request, terms, wait))

    def begin(
        self, key: str, fields: Fields, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle | JsonObject]:
        return self._claiming(self._begin(key, fields, terms, wait))

    def acquire_any(
        self, keys: list[str], fields: Fields, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle]:
        until = deadline_of(wait, now())
        claim = self._claim(
            POOL_PATHS, keys, LockRequest({**fields, "keys": keys}), terms, wait, until
        )
        return self._claiming(self._queues.run_queued(tuple(keys), until, claim))

    def idempotent(
        self, key: str, fields: Fields, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle | JsonObject]:
        return self._claiming(self._idempotent(key, fields, terms, wait))

    def adopt(self, key: str, token: str) -> Steps[HoldHandle]:
        return self._claiming(self._adopt(key, token))

    def _claim_all(
        self, keys: list[str], request: LockRequest, terms: Terms, wait: float | None
    ) -> Steps[list[HoldHandle]]:
        """Acquires the keys in sorted order. If one is busy, it releases the others and waits for
        that key. After MAX_RELEASE_ROUNDS such waits, it keeps the keys that sort before the busy
        one. As in the native engine, this avoids both starvation and deadlock."""
        until, uncapped = deadline_of(wait, now()), terms._replace(max_hold=None)
        held: dict[str, Any] = {}
        waits = 0
        try:
            while missing := [key for key in sorted(keys) if key not in held]:
                for key in missing:
                    # Wait for the first key directly, because no other key is held yet.
                    if wait != 0 and held:
                        try:
                            held[key] = yield from self._queue(
                                LOCK_PATHS, key, request, uncapped, 0.0
                            )
                            continue
                        except (NotAcquired, Unavailable):
                            back = [it for it in held if waits < MAX_RELEASE_ROUNDS or it > key]
                            yield from release_all([held.pop(it) for it in back])
                            waits += 1
                    left = None if wait is None else max(0.0, until - now())
                    inner = request._replace(
                        within=(*request.within, *list(held.items())[-MAX_ENCLOSING_HOLDS:])
                    )
                    held[key] = yield from self._queue(LOCK_PATHS, key, inner, uncapped, left)
                    if wait != 0:
                        break  # earlier keys may have been released
                # Reacquire any hold that was lost during the wait.
                lost = [key for key, lease in held.items() if lease.left() <= 0.0]
                yield from release_all([held.pop(key) for key in lost])
        except (Abandoned, Exception) as error:
            if held:
                yield from self.gateways.clean_up(release_all(list(held.values())), error)
            raise
        for lease in held.values():  # `max_hold` starts now, with the work
            lease.cap = deadline_of(terms.max_hold, now())
        return [held[key] for key in keys]

    def _queue(
        self,
        paths: tuple[str, str],
        key: str,
        request: LockRequest,
        terms: Terms,
        wait: float | None,
    ) -> Steps[HoldHandle]:
        """Waits behind this client's other callers for the key, then polls a gateway. A caller that
        times out in the local queue still tries once, to learn who holds the key."""
        until = deadline_of(wait, now())
        # Deadlock detection only sees requests that are in the store's queue, so more callers are
        # let through at once if they hold other locks.
        queues = self._nested_queues if request.within else self._queues
        claim = self._claim(paths, key, request, terms, wait, until)
        return (
            queues.run_queued(key, until, claim)
            if request.fields.keys() <= QUEUEABLE_FIELDS
            else claim
        )

    def _claim(
        self,
        paths: tuple[str, str],
        key: str | list[str],
        request: LockRequest,
        terms: Terms,
        wait: float | None,
        until: float,
    ) -> Steps[HoldHandle]:
        """Polls until the lock is granted or the wait fails."""
        body: JsonObject = {
            **in_millis(request.fields, millis),
            **terms_for_gateway(terms),
            "place": None,
        }
        path = paths[0].format(quoted(key)) if isinstance(key, str) else paths[0]
        backoff, deadlocks = Backoff(2.0), DeadlockDetection(str(key), request)
        tracker, is_newest = (
            LostResponseTracker(key, body, terms, self._renewals),
            bool(body.get("newest")),
        )
        try:
            while True:
                # Get a queue token quickly, or the gateway would treat a retry as the newest
                # request.
                longest = 0.001 if is_newest and not body["place"] else POLL
                try:
                    polling = self._poll(path, body, until, deadlocks, longest)
                    sent, response = yield from tracker.watch(polling)
                except Error as error:
                    if error.status == 410 or (now() < until and tracker.is_self_superseded(error)):
                        may_remain = paths is POOL_PATHS or body.get("stored_slots") or is_newest
                        self._leave_later(key, body["place"] if may_remain else [])
                        body["place"], backoff = None, Backoff(2.0) if body["place"] else backoff
                    elif error.status not in (None, 409, 429, *OUTAGE_STATUSES) or is_final(error):
                        raise
                    if now() >= until:
                        if error.status in (409, 410):
                            raise tracker.unavailable_if_lost(
                                not_acquired(key, wait, error.answer)
                            ) from None
                        raise
                    self.gateways.note_outage(error)
                    yield backoff.sleep(until)
                    continue
                if "token" in response:
                    lease = Lease(self._renewals, response, sent, terms, paths[1])
                    if is_newest and body["place"] and now() < until and not lease.is_usable():
                        continue  # a new claim would supersede the callers that have arrived since
                    body["place"] = None
                    self._leave_later(key, response.pop("places", []))
                    if (yield from self._keep(lease, until, backoff)):
                        return lease
                    continue
                body["place"] = response.pop("places" if paths is POOL_PATHS else "place")
                deadlocks.handle_response(response, body)
                if not body["wait_ms"] and now() >= until:
                    raise tracker.unavailable_if_lost(not_acquired(key, wait, response))
        except (Abandoned, Exception) as error:
            if body["place"]:
                yield from self.gateways.clean_up(self._leave_all(key, body["place"]), error)
            raise

    def _leave_later(self, key: str | list[str], place: object) -> list[BackgroundTask]:
        places = places_of(key, place) if place else []
        return [background().add(self._leave(*it), shielded=True) for it in places]

    def _leave_all(self, key: str | list[str], place: object) -> Steps[None]:
        for task in self._leave_later(key, place):
            yield Wait(math.inf, signal=task.done)

    def _leave(self, key: str, place: str, until: float | None = None) -> Steps[None]:
        """Leaves a queue. Program exit only waits for the first attempt."""
        backoff = Backoff(2.0)
        while True:
            try:
                yield from self.gateways.ask(
                    LOCK_PATHS[1].format(quoted(key)), {"token": place}, 2.0
                )
                return
            except Error as error:
                if error.status in FINAL_STATUSES or (until is not None and now() >= until):
                    return
            if until is None:
                background().add(self._leave(key, place, now() + LATE_CLEANUP_TIMEOUT))
                return
            yield backoff.sleep()

    def _poll(
        self,
        path: str,
        body: JsonObject,
        until: float,
        deadlocks: DeadlockDetection,
        longest: float = POLL,
    ) -> Steps[tuple[float, JsonObject]]:
        left = min(FIRST_POLL_TIMEOUT if deadlocks.is_due else longest, max(0.0, until - now()))
        if len(self._waiting) >= MAX_LONG_POLLS and not body["place"]:
            left = 0.0
        body["wait_ms"] = round(left * 1000)
        timeout = left + self.gateways.response_allowance(until - now() - left)
        if left:
            self._waiting.add(id(body))
        try:
            return (yield from self.gateways.ask(path, body, timeout, None, until))
        finally:
            self._waiting.discard(id(body))
            deadlocks.add_holds(body)

    def _keep(self, lease: Lease, until: float, backoff: Backoff) -> Steps[bool]:
        """Starts renewing a hold. If the grant arrived too late, releases it and returns False."""
        try:
            yield from lease.confirm()
        except Abandoned as abandoned:
            yield from self.gateways.clean_up(lease.release(), abandoned)
            raise
        if lease.left() > 0.0:
            self._renewals.add(lease)
            return True
        error = Unavailable("the response took longer than the lease. Increase `ttl`.")
        releasing = background().add(lease.release(), shielded=True)
        yield Wait(now() + self.gateways.response_timeout, signal=releasing.done)
        if now() >= until:
            raise error
        if not self._was_late:  # warn once, because later grants will probably be late too
            self._was_late = True
            warn("a lock had already expired when it was granted: %s", error)
        yield backoff.sleep(until)
        return False

    def _begin(
        self, key: str, fields: Fields, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle | JsonObject]:
        body = {**in_millis(fields, millis), **terms_for_gateway(terms)}
        if "cron" in fields and "zone" not in fields:
            body["local_zones"] = local_zones() or None
        started_at, backoff, tracker = (
            now(),
            Backoff(2.0),
            LostResponseTracker(key, body, terms, self._renewals),
        )
        until = end = deadline_of(wait, started_at)
        while True:
            # The time spent waiting for another run does not count as lateness.
            if "no_later_than_ms" in fields:
                body["no_later_than_ms"] = millis(fields["no_later_than_ms"] + now() - started_at)
            try:
                path = f"jobs/{quoted(key)}/begin"
                # The gateway waits for a job that is due soon.
                sending = self.gateways.ask(path, body, POLL + REQUEST_TIMEOUT, None, until)
                sent, response = yield from tracker.watch(sending)
            except Error as error:
                # After 410, the hold was lost before the run began.
                if error.status not in (None, 410, 429, *OUTAGE_STATUSES) or now() >= until:
                    raise
                self.gateways.note_outage(error)
                yield backoff.sleep(until)
                continue
            if response["outcome"] == "turn":
                lease = Lease(self._renewals, response["turn"], sent, terms, "jobs/{}/end")
                if (yield from self._keep(lease, until, backoff)):
                    return lease
                continue
            if tracker.allow_extra_retry(response):
                continue
            # Others skip a job that a lost request holds, so wait for that lease to expire.
            until = tracker.extend_deadline(response, end)
            is_held = response["outcome"] == "running" or response.get("holder")  # or frozen
            if not is_held or now() >= until:
                return response
            yield backoff.sleep(until)

    def _idempotent(
        self, key: str, fields: Fields, terms: Terms, wait: float | None
    ) -> Steps[HoldHandle | JsonObject]:
        repeated, path = in_millis(fields, millis), f"idempotency/{quoted(key)}/begin"
        body: JsonObject = {**repeated, **terms_for_gateway(terms), "place": None}
        end, backoff, deadlocks = (
            deadline_of(wait, now()),
            Backoff(0.5),
            DeadlockDetection(key, LockRequest()),
        )
        tracker = LostResponseTracker(key, body, terms, self._renewals)
        while True:
            try:
                sent, response = yield from tracker.watch(
                    self._poll(path, body, end, deadlocks, ID_POLL)
                )
            except Error as error:
                is_busy = error._is("in-progress")
                until = (
                    tracker.extend_deadline(error.answer, end)
                    if is_busy and not tracker.is_lost
                    else end
                )
                if not (is_busy or error.status in (None, 429, *OUTAGE_STATUSES)) or now() >= until:
                    raise tracker.unavailable_if_lost(error) if is_busy else error from None
                self.gateways.note_outage(error)
                yield backoff.sleep(until)
                continue
            if response["turn"] is None:
                return response
            lease = Lease(self._renewals, response["turn"], sent, terms, LOCK_PATHS[1])
            lease.repeated = repeated
            if (yield from self._keep(lease, end, backoff)):
                return lease

    def _adopt(self, key: str, token: str) -> Steps[HoldHandle]:
        fence, _, secret = token.partition(":")
        if not (fence.isascii() and fence.isdigit()):
            raise Invalid("invalid token. Pass the result of `detach()` unchanged.", 422)
        path = f"locks/{quoted(key)}/renew"
        sent, response = yield from self.gateways.ask(path, {"token": secret}, REQUEST_TIMEOUT)
        grant = {**response, "key": key, "fence": int(fence), "token": secret, "waited_ms": 0}
        # The real TTL is inside the token. The remaining time is slightly shorter, but works too.
        terms = Terms(response["left_ms"] / 1000, None, None, True)
        lease = Lease(self._renewals, grant, sent, terms, LOCK_PATHS[1])
        if lease.left() <= 0.0:
            raise Lost(f"lost the lock on {key!r}: the response took longer than the lease")
        self._renewals.add(lease)
        return lease

    def take(self, key: str, request: RateRequest, wait: float | None) -> Steps[JsonObject]:
        taking = self._limiter.take(key, request, wait)
        decision: JsonObject = (
            (yield BackgroundTask(taking)) if wait == 0 else (yield from self._claiming(taking))
        )
        return decision

    def _request(self, path: str, body: JsonObject | None) -> Steps[tuple[float, JsonObject]]:
        return (yield from self.gateways.ask(path, body, REQUEST_TIMEOUT))

    def _read(self, path: str, field: str | None, body: JsonObject | None = None) -> Steps[Any]:
        response = (yield BackgroundTask(self._request(path, body)))[1]
        del response["doubtful"]
        return response if field is None else response[field]

    def leader(self, key: str) -> Steps[Any]:
        return self._read(f"elections/{quoted(key)}", "leader")

    def jobs(self, prefix: str) -> Steps[Any]:
        response = yield from self._read(f"jobs?prefix={quoted(prefix)}", None)
        if response.get("is_complete") is False:
            warn("the list is incomplete: %s", response.get("gaps"))
        return response["jobs"]

    def control_job(self, op: str, key: str, fields: Fields) -> Steps[Any]:
        return self._read(f"jobs/{quoted(key)}/{op}", None, in_millis(fields, millis))

    def inspect(self, key: str) -> Steps[Any]:
        return self._read(f"locks/{quoted(key)}", None)

    def history(self, key: str, at: float | None, since: float | None) -> Steps[Any]:
        times = {"at_unix_ms": millis(at), "since_unix_ms": millis(since)}
        query = "&".join(f"{name}={time}" for name, time in times.items() if time is not None)
        return self._read(f"locks/{quoted(key)}/history{query and '?'}{query}", None)

    def break_holds(self, key: str, fence: int | None, reason: str) -> Steps[Any]:
        return (yield BackgroundTask(self._break(key, {"fence": fence, "reason": reason})))

    def _break(self, key: str, body: JsonObject) -> Steps[Any]:
        holders = (yield from self._request(f"locks/{quoted(key)}/break", body))[1]["holders"]
        fences = [it.get("fence") for it in holders if isinstance(it, dict)]
        for lease in list(self._renewals.leases):
            if lease.key == key and lease.fence in fences:
                lease.lose()
        return holders

    def rebalance(self, key: str, fields: Fields) -> Steps[Any]:
        return self._read(f"partitions/{quoted(key)}/rebalance", None, fields)

    def freeze(self, key: str, fields: Fields) -> Steps[Any]:
        response = yield from self._read(
            f"locks/{quoted(key)}/freeze", None, in_millis(fields, millis)
        )
        for warning in response.get("warnings") or ():
            warn("%s", warning)
        return response["holders"]

    def unfreeze(self, key: str) -> Steps[bool]:
        return self._read(f"locks/{quoted(key)}/unfreeze", "was_frozen", {})

    def follow(self, key: str, is_election: bool) -> Feed:
        kind = "elections" if is_election else "locks"
        return GatewayFeed(self.gateways, f"v1/{kind}/{quoted(key)}/events")

    def count(self, key: str, event: str) -> None:
        """Does nothing, because only the native engine has metrics."""

    def end_waits(self) -> None:
        self.close_count += 1
        for task in self._claims_before_close():
            task.abandon()

    def _claims_before_close(self) -> list[BackgroundTask]:
        return [it for it in list(self._claims) if it.close_count != self.close_count]

    def refuse_claims(self) -> None:
        self.has_ended = True
        for task in list(self._claims):
            task.abandon()

    def close(self) -> Steps[None]:
        yield BackgroundTask(self._close(), shielded=True)

    def _close(self) -> Steps[None]:
        until = now() + CLEANUP_TIMEOUT
        for task in self._claims_before_close():  # let them leave their queues
            yield Wait(until, signal=task.done)
        if self.has_ended:  # release grants that no daemon thread has picked up
            yield from release_all(list(self._renewals.leases))
        yield from self._renewals.finish()
        for gateway in self.gateways.all:
            gateway.close()
