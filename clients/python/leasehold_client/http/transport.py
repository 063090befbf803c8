"""Implements the client's calls as gateway requests."""

from __future__ import annotations

import contextlib
import math
import os
import socket
import urllib.parse
from typing import TYPE_CHECKING, Any

from ..background import SETTLING, Errand, background
from ..errors import (
    AWAY,
    Answer,
    Error,
    Invalid,
    Lost,
    NotAcquired,
    Unavailable,
    closed_during_wait,
    not_acquired,
)
from ..logs import warn
from ..process import this_process
from ..steps import Abandoned, Pause, Steps, Wait
from ..system import now
from ..way import Feed, Grip, release_all
from ..wishes import MOST_OUTER, Fields, LockWish, RateWish, Terms, end_of, in_millis
from .doubt import Doubt
from .feeds import GatewayFeed
from .gateways import ANSWER, LINGER, SETTLED, Gateways, quoted
from .nesting import QUIET, Nesting
from .permits import Permits
from .pools import ACQUIRE_ANY, places_of
from .queues import Queues
from .renewals import Lease, Renewals

if TYPE_CHECKING:
    import ssl

POLL = 50.0  # seconds: the longest long poll
ID_POLL = 2.0  # the same for an id, since a gateway only reports an outage after the poll
MOST_WAITING = 128  # concurrent long polls. Additional callers retry without waiting
YIELDS = 3  # how often a multi-key caller releases all its keys to wait for a busy one
MOST_INNER = 64  # nested waiters per key that contact a gateway instead of queuing locally
LOCK = ("locks/{}/acquire", "locks/{}/release")
OFFICE = ("elections/{}/campaign", "elections/{}/resign")
POOL = (ACQUIRE_ANY, LOCK[1])
#: Waiters with only these fields may queue locally. The store must see all others immediately,
#: because a newer waiter has to supersede an older one.
IN_ORDER = {"note", "shared", "slots", "stored_slots", "units"}


def checked_tls(
    addresses: tuple[str, ...], token: str | None, tls: ssl.SSLContext | None
) -> ssl.SSLContext | None:
    """Validates the gateway settings, and returns the TLS context to use."""
    if not all(map(is_web, addresses)):
        said = "invalid gateway address. Use the form http://127.0.0.1:7600, without a password"
        store = "A store URL, such as redis://localhost, cannot be combined with other addresses."
        raise ValueError(f"{said}. {store}")
    if token is not None and not (token.isascii() and token.isprintable()):
        raise ValueError("the token must be printable ASCII. Check for a trailing newline.")
    secure = [urllib.parse.urlsplit(address).scheme == "https" for address in addresses]
    if tls is not None and not all(secure):
        raise ValueError("`tls` has no effect on an http:// address. Use https://.")
    if tls is None and any(secure):
        import ssl  # some Python builds lack it

        return ssl.create_default_context()  # once, because it takes 50 ms
    return tls


def is_web(address: str) -> bool:
    with contextlib.suppress(ValueError):  # the port is not a number
        url = urllib.parse.urlsplit(address)
        # `@` indicates a password, but gateways use tokens.
        has_host = bool(url.hostname) and url.port != 0 and "@" not in address
        return url.scheme in ("http", "https") and has_host
    return False


def millis(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds * 1000)


def terms_for_gateway(terms: Terms) -> Answer:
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


def give_back(grant: Any) -> Steps[bool]:
    """Releases whatever was granted to a caller that has gone. A skipped job has no lease."""
    leases = grant if isinstance(grant, list) else [grant]
    return release_all([it for it in leases if isinstance(it, Lease)])


class GatewayWay:
    """The gateway transport. Public methods submit errands, and private steps run in them."""

    has_ended = False
    closings = 0

    def __init__(
        self,
        addresses: tuple[str, ...],
        token: str | None,
        tls: ssl.SSLContext | None,
        response_timeout: float | None,
    ) -> None:
        self.gateways = Gateways(addresses, token, tls, response_timeout)
        self._renewals, self._permits = Renewals(self.gateways), Permits(self.gateways)
        self.name = " ".join(sorted(addresses))
        self._queues, self._inner = Queues(), Queues(MOST_INNER)
        self._waiting: set[int] = set()  # long polls in progress
        self._claims: set[Errand] = set()  # acquisitions in progress
        self._was_late = False  # whether a grant has arrived after its deadline

    def _claiming(self, steps: Steps[Any]) -> Steps[Any]:
        def listed() -> Steps[Any]:
            self._claims.add(errand)
            try:
                if self.has_ended or errand.closings != self.closings:
                    raise Abandoned
                return (yield from steps)
            except Abandoned:
                if not self.has_ended:
                    raise closed_during_wait() from None
                raise Invalid("cannot acquire a lock while the program is exiting") from None
            finally:
                self._claims.discard(errand)

        errand = Errand(listed(), give_back)
        errand.closings = self.closings
        try:
            return (yield errand)
        except Error:
            this_process().stop_if_ending()
            raise

    def acquire(self, key: str, wish: LockWish, terms: Terms, wait: float | None) -> Steps[Grip]:
        return self._claiming(self._queue(LOCK, key, wish, terms, wait))

    def campaign(self, key: str, wish: LockWish, terms: Terms, wait: float | None) -> Steps[Grip]:
        return self._claiming(self._queue(OFFICE, key, wish, terms, wait))

    def acquire_all(
        self, keys: list[str], wish: LockWish, terms: Terms, wait: float | None
    ) -> Steps[list[Grip]]:
        return self._claiming(self._claim_all(keys, wish, terms, wait))

    def begin(
        self, key: str, wish: Fields, terms: Terms, wait: float | None
    ) -> Steps[Grip | Answer]:
        return self._claiming(self._begin(key, wish, terms, wait))

    def acquire_any(
        self, keys: list[str], wish: Fields, terms: Terms, wait: float | None
    ) -> Steps[Grip]:
        until = end_of(wait, now())
        claim = self._claim(POOL, keys, LockWish({**wish, "keys": keys}), terms, wait, until)
        return self._claiming(self._queues.in_turn(tuple(keys), until, claim))

    def idempotent(
        self, key: str, wish: Fields, terms: Terms, wait: float | None
    ) -> Steps[Grip | Answer]:
        return self._claiming(self._idempotent(key, wish, terms, wait))

    def adopt(self, key: str, token: str) -> Steps[Grip]:
        return self._claiming(self._adopt(key, token))

    def _claim_all(
        self, keys: list[str], wish: LockWish, terms: Terms, wait: float | None
    ) -> Steps[list[Grip]]:
        """Waits for one busy key at a time, and tries the others without waiting. After YIELDS
        rounds, the caller keeps the keys that sort earlier while it waits. As in the engine, this
        avoids both starvation and deadlock."""
        until, uncapped = end_of(wait, now()), terms._replace(max_hold=None)
        held: dict[str, Any] = {}
        waits = 0
        try:
            while missing := [key for key in sorted(keys) if key not in held]:
                for key in missing:
                    # Wait for the first key directly, because no other key is held yet.
                    if wait != 0 and held:
                        try:
                            held[key] = yield from self._queue(LOCK, key, wish, uncapped, 0.0)
                            continue
                        except (NotAcquired, Unavailable):
                            back = [it for it in held if waits < YIELDS or it > key]
                            yield from release_all([held.pop(it) for it in back])
                            waits += 1
                    left = None if wait is None else max(0.0, until - now())
                    inner = wish._replace(within=(*wish.within, *list(held.items())[-MOST_OUTER:]))
                    held[key] = yield from self._queue(LOCK, key, inner, uncapped, left)
                    if wait != 0:
                        break  # earlier keys may have been released
                # Reacquire any hold that was lost during the wait.
                lost = [key for key, lease in held.items() if lease.left() <= 0.0]
                yield from release_all([held.pop(key) for key in lost])
        except (Abandoned, Exception) as error:
            if held:
                yield from self.gateways.tidy_up(release_all(list(held.values())), error)
            raise
        for lease in held.values():  # `max_hold` starts now, with the work
            lease.cap = end_of(terms.max_hold, now())
        return [held[key] for key in keys]

    def _queue(
        self, paths: tuple[str, str], key: str, wish: LockWish, terms: Terms, wait: float | None
    ) -> Steps[Grip]:
        """Queues locally. A caller that times out there tries once, to learn who holds the key."""
        until = end_of(wait, now())
        # Only a request in the store's queue can report its enclosing holds.
        queues = self._inner if wish.within else self._queues
        claim = self._claim(paths, key, wish, terms, wait, until)
        return queues.in_turn(key, until, claim) if wish.fields.keys() <= IN_ORDER else claim

    def _claim(
        self,
        paths: tuple[str, str],
        key: str | list[str],
        wish: LockWish,
        terms: Terms,
        wait: float | None,
        until: float,
    ) -> Steps[Grip]:
        """Polls until the lock is granted or the wait fails."""
        body: Answer = {**in_millis(wish.fields, millis), **terms_for_gateway(terms), "place": None}
        path = paths[0].format(quoted(key)) if isinstance(key, str) else paths[0]
        pause, nesting = Pause(2.0), Nesting(str(key), wish)
        doubt, is_newest = Doubt(key, body, terms, self._renewals), bool(body.get("newest"))
        try:
            while True:
                # Get a queue token quickly, or the gateway would treat a retry as the newest
                # request.
                longest = 0.001 if is_newest and not body["place"] else POLL
                try:
                    polling = self._poll(path, body, until, nesting, longest)
                    sent, answer = yield from doubt.watch(polling)
                except Error as error:
                    if nesting.is_unknown(error, body):
                        continue
                    if error.status == 410 or (now() < until and doubt.is_own_newer(error)):
                        may_remain = paths is POOL or body.get("stored_slots") or is_newest
                        self._leave_later(key, body["place"] if may_remain else [])
                        body["place"], pause = None, Pause(2.0) if body["place"] else pause
                    elif error.status not in (None, 409, 429, *AWAY) or is_final(error):
                        raise
                    if now() >= until:
                        if error.status in (409, 410):
                            raise doubt.or_else(not_acquired(key, wait, error.answer)) from None
                        raise
                    self.gateways.outlast(error)
                    yield pause.rest(until)
                    continue
                if "token" in answer:
                    lease = Lease(self._renewals, answer, sent, terms, paths[1])
                    if is_newest and body["place"] and now() < until and not lease.is_usable():
                        continue  # a new claim would supersede the callers that have arrived since
                    body["place"] = None
                    self._leave_later(key, answer.pop("places", []))
                    if (yield from self._keep(lease, until, pause)):
                        return lease
                    continue
                body["place"] = answer.pop("places" if paths is POOL else "place")
                nesting.hear(answer, body)
                if not body["wait_ms"] and now() >= until:
                    raise doubt.or_else(not_acquired(key, wait, answer))
        except (Abandoned, Exception) as error:
            if body["place"]:
                yield from self.gateways.tidy_up(self._leave_all(key, body["place"]), error)
            raise

    def _leave_later(self, key: str | list[str], place: object) -> list[Errand]:
        places = places_of(key, place) if place else []
        return [background().add(self._leave(*it), lasts=True) for it in places]

    def _leave_all(self, key: str | list[str], place: object) -> Steps[None]:
        for errand in self._leave_later(key, place):
            yield Wait(math.inf, signal=errand.done)

    def _leave(self, key: str, place: str, until: float | None = None) -> Steps[None]:
        """Leaves a queue. Program exit only waits for the first attempt."""
        pause = Pause(2.0)
        while True:
            try:
                yield from self.gateways.ask(LOCK[1].format(quoted(key)), {"token": place}, 2.0)
                return
            except Error as error:
                if error.status in SETTLED or (until is not None and now() >= until):
                    return
            if until is None:
                background().add(self._leave(key, place, now() + LINGER))
                return
            yield pause.rest()

    def _poll(
        self, path: str, body: Answer, until: float, nesting: Nesting, longest: float = POLL
    ) -> Steps[tuple[float, Answer]]:
        left = min(QUIET if nesting.is_due else longest, max(0.0, until - now()))
        if len(self._waiting) >= MOST_WAITING and not body["place"]:
            left = 0.0
        body["wait_ms"] = round(left * 1000)
        patience = left + self.gateways.patience(until - now() - left)
        if left:
            self._waiting.add(id(body))
        try:
            return (yield from self.gateways.ask(path, body, patience, None, until))
        finally:
            self._waiting.discard(id(body))
            nesting.name_holds(body)

    def _keep(self, lease: Lease, until: float, pause: Pause) -> Steps[bool]:
        """Starts renewing a hold. If the grant arrived too late, releases it and returns False."""
        try:
            yield from lease.confirm()
        except Abandoned as abandoned:
            yield from self.gateways.tidy_up(lease.release(), abandoned)
            raise
        if lease.left() > 0.0:
            self._renewals.add(lease)
            return True
        error = Unavailable("the response took longer than the lease. Increase `ttl`.")
        releasing = background().add(lease.release(), lasts=True)
        yield Wait(now() + self.gateways.response_timeout, signal=releasing.done)
        if now() >= until:
            raise error
        if not self._was_late:  # warn once, because later grants will probably be late too
            self._was_late = True
            warn("a lock had already expired when it was granted: %s", error)
        yield pause.rest(until)
        return False

    def _begin(
        self, key: str, wish: Fields, terms: Terms, wait: float | None
    ) -> Steps[Grip | Answer]:
        fields = {**in_millis(wish, millis), **terms_for_gateway(terms)}
        asked, pause, doubt = now(), Pause(2.0), Doubt(key, fields, terms, self._renewals)
        until = end = end_of(wait, asked)
        while True:
            # The time spent waiting for another run does not count as lateness.
            if "no_later_than_ms" in wish:
                fields["no_later_than_ms"] = millis(wish["no_later_than_ms"] + now() - asked)
            try:
                path = f"jobs/{quoted(key)}/begin"
                # The gateway waits for a job that is due soon.
                asking = self.gateways.ask(path, fields, POLL + ANSWER, None, until)
                sent, answer = yield from doubt.watch(asking)
            except Error as error:
                # After 410, the hold was lost before the run began.
                if error.status not in (None, 410, 429, *AWAY) or now() >= until:
                    raise
                self.gateways.outlast(error)
                yield pause.rest(until)
                continue
            if answer["outcome"] == "turn":
                lease = Lease(self._renewals, answer["turn"], sent, terms, "jobs/{}/end")
                if (yield from self._keep(lease, until, pause)):
                    return lease
                continue
            if doubt.adds_retry(answer):
                continue
            # Others skip a job that a lost request holds, so wait for that lease to expire.
            until = doubt.outlast(answer, end)
            is_held = answer["outcome"] == "running" or answer.get("holder")  # or frozen
            if not is_held or now() >= until:
                return answer
            yield pause.rest(until)

    def _idempotent(
        self, key: str, wish: Fields, terms: Terms, wait: float | None
    ) -> Steps[Grip | Answer]:
        repeated, path = in_millis(wish, millis), f"idempotency/{quoted(key)}/begin"
        body: Answer = {**repeated, **terms_for_gateway(terms), "place": None}
        end, pause, nesting = end_of(wait, now()), Pause(0.5), Nesting(key, LockWish())
        doubt = Doubt(key, body, terms, self._renewals)
        while True:
            try:
                sent, answer = yield from doubt.watch(self._poll(path, body, end, nesting, ID_POLL))
            except Error as error:
                is_busy = error._is("in-progress")
                until = doubt.outlast(error.answer, end) if is_busy and not doubt.is_lost else end
                if not (is_busy or error.status in (None, 429, *AWAY)) or now() >= until:
                    raise doubt.or_else(error) if is_busy else error from None
                self.gateways.outlast(error)
                yield pause.rest(until)
                continue
            if answer["turn"] is None:
                return answer
            lease = Lease(self._renewals, answer["turn"], sent, terms, LOCK[1])
            lease.repeated = repeated
            if (yield from self._keep(lease, end, pause)):
                return lease

    def _adopt(self, key: str, token: str) -> Steps[Grip]:
        fence, _, secret = token.partition(":")
        if not (fence.isascii() and fence.isdigit()):
            raise Invalid("invalid token. Pass the result of `detach()` unchanged.", 422)
        path = f"locks/{quoted(key)}/renew"
        sent, answer = yield from self.gateways.ask(path, {"token": secret}, ANSWER)
        grant = {**answer, "key": key, "fence": int(fence), "token": secret, "waited_ms": 0}
        # The real TTL is inside the token. The remaining time is slightly shorter, but works too.
        terms = Terms(answer["left_ms"] / 1000, None, None, True)
        lease = Lease(self._renewals, grant, sent, terms, LOCK[1])
        if lease.left() <= 0.0:
            raise Lost(f"lost the lock on {key!r}: the response took longer than the lease")
        self._renewals.add(lease)
        return lease

    def take(self, key: str, wish: RateWish, wait: float | None) -> Steps[Answer]:
        taking = self._permits.take(key, wish, wait)
        decision: Answer = (
            (yield Errand(taking)) if wait == 0 else (yield from self._claiming(taking))
        )
        return decision

    def _ask(self, path: str, body: Answer | None) -> Steps[tuple[float, Answer]]:
        return (yield from self.gateways.ask(path, body, ANSWER))

    def _read(self, path: str, field: str | None, body: Answer | None = None) -> Steps[Any]:
        answer = (yield Errand(self._ask(path, body)))[1]
        del answer["doubtful"]
        return answer if field is None else answer[field]

    def leader(self, key: str) -> Steps[Any]:
        return self._read(f"elections/{quoted(key)}", "leader")

    def jobs(self, prefix: str) -> Steps[Any]:
        answer = yield from self._read(f"jobs?prefix={quoted(prefix)}", None)
        if answer.get("is_complete") is False:
            warn("the list is incomplete: %s", answer.get("gaps"))
        return answer["jobs"]

    def inspect(self, key: str) -> Steps[Any]:
        return self._read(f"locks/{quoted(key)}", None)

    def history(self, key: str, at: float | None, since: float | None) -> Steps[Any]:
        times = {"at_unix_ms": millis(at), "since_unix_ms": millis(since)}
        query = "&".join(f"{name}={time}" for name, time in times.items() if time is not None)
        return self._read(f"locks/{quoted(key)}/history{query and '?'}{query}", None)

    def break_holds(self, key: str, fence: int | None, reason: str) -> Steps[Any]:
        return (yield Errand(self._break(key, {"fence": fence, "reason": reason})))

    def _break(self, key: str, body: Answer) -> Steps[Any]:
        holders = (yield from self._ask(f"locks/{quoted(key)}/break", body))[1]["holders"]
        fences = [it.get("fence") for it in holders if isinstance(it, dict)]
        for lease in list(self._renewals.leases):
            if lease.key == key and lease.fence in fences:
                lease.lose()
        return holders

    def rebalance(self, key: str, wish: Fields) -> Steps[Any]:
        return self._read(f"partitions/{quoted(key)}/rebalance", None, wish)

    def freeze(self, key: str, wish: Fields) -> Steps[Any]:
        answer = yield from self._read(f"locks/{quoted(key)}/freeze", None, in_millis(wish, millis))
        for warning in answer.get("warnings") or ():
            warn("%s", warning)
        return answer["holders"]

    def unfreeze(self, key: str) -> Steps[bool]:
        return self._read(f"locks/{quoted(key)}/unfreeze", "was_frozen", {})

    def follow(self, key: str, is_office: bool) -> Feed:
        kind = "elections" if is_office else "locks"
        return GatewayFeed(self.gateways, f"v1/{kind}/{quoted(key)}/events")

    def count(self, key: str, event: str) -> None:
        """Does nothing, because only the native engine has metrics."""

    def end_waits(self) -> None:
        self.closings += 1
        for errand in self._claims_before_close():
            errand.abandon()

    def _claims_before_close(self) -> list[Errand]:
        return [it for it in list(self._claims) if it.closings != self.closings]

    def refuse_claims(self) -> None:
        self.has_ended = True
        for errand in list(self._claims):
            errand.abandon()

    def close(self) -> Steps[None]:
        yield Errand(self._close(), lasts=True)

    def _close(self) -> Steps[None]:
        until = now() + SETTLING
        for errand in self._claims_before_close():  # let them leave their queues
            yield Wait(until, signal=errand.done)
        if self.has_ended:  # release grants that no daemon thread has picked up
            yield from release_all(list(self._renewals.leases))
        yield from self._renewals.finish()
        for gateway in self.gateways.all:
            gateway.close()
