"""Holds at gateways: their deadlines, their renewals, and their ends."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable

from ..background import background
from ..errors import Answer, Error, Invalid, Lost, error_of
from ..steps import LOOK, Pause, Signal, Steps, Wait, now
from ..wishes import Terms
from .answers import has_fields
from .gateways import ANSWER, SETTLED, Gateways, Probe, quoted

RENEW_AT_LEAST = 50.0  # seconds, so that the gateway keeps the connection
BATCH = 200_000  # bytes of one renewal: a gateway takes 256 KiB


class Lease:
    """A hold at a gateway. `ends_by` is the path that releases it, with `{}` for its key."""

    def __init__(
        self, renewals: Renewals, grant: Answer, sent: float, terms: Terms, ends_by: str
    ) -> None:
        self.key: str = grant["key"]
        self.fence: int = grant["fence"]
        self.token: str = grant["token"]
        self.ttl, self.pause = terms.ttl, Pause(terms.ttl / 20)
        # The gateway counts from a later moment, so this client gives up first.
        self.deadline: float = sent + (grant["waited_ms"] + grant["left_ms"]) / 1000
        self.cap = math.inf if terms.max_hold is None else now() + terms.max_hold
        self.is_lost = False
        self.renew_at = now() + min(self.ttl / 3, self.left() / 2, RENEW_AT_LEAST)
        self._renewals, self._gateways, self._ends_by = renewals, renewals.gateways, ends_by
        self._on_loss: Callable[[], object] = int

    def left(self) -> float:
        # The signal comes a little before the deadline, so that there is time to stop.
        left = min(self.deadline, self.cap) - self.ttl / 20 - now()
        self.is_lost |= left <= 0.0
        return 0.0 if self.is_lost else left

    def remaining(self) -> float:
        background().stand_in()
        return self.left()

    def watch(self, on_loss: Callable[[], object]) -> None:
        self._on_loss = on_loss
        if self.is_lost:
            on_loss()

    def lose(self) -> None:
        self.is_lost = True
        self._renewals.leases.discard(self)
        self._on_loss()

    def is_used_up(self) -> bool:
        return self.cap - self.ttl / 20 <= now() and self.cap <= self.deadline

    def release(self) -> Steps[bool]:
        ours = self.left() > 0.0
        try:
            if self._ends_by.startswith("jobs"):
                yield from self._record(None, None, 5.0)
                return ours
            answer = yield from self._insist({}, 2.0, min(self.deadline, now() + 5.0))
        except Error as error:
            return ours and error.status != 410  # the lease ends by itself
        return ours and (answer["held"] or answer["doubtful"])

    def end(self, ok: bool, code: int | None) -> Steps[None]:
        return self._record(ok, code, self.ttl)

    def _record(self, ok: bool | None, code: int | None, longest: float) -> Steps[None]:
        body: Answer = {"fence": self.fence, "ok": ok, "code": code}
        if is_used_up := self.is_used_up():
            body.update(ok=False, code=None, reached_max_hold=True)
        left = min(self.deadline - now(), 5.0) if is_used_up else self.left()
        patience, until = min(ANSWER, longest), now() + min(left, longest)
        try:
            try:
                yield from self._insist(body, patience, until)
            except Invalid:
                if not body.pop("reached_max_hold", False):
                    raise
                yield from self._insist(body, patience, until)  # a gateway of 0.2.0
        except Error as error:
            if error.status in SETTLED and error.status != 410:
                raise
            raise Lost(str(error), error.status, error.answer) from None
        if is_used_up and ok:
            raise Lost(f"the job {self.key!r} has reached its `max_hold`, so it has failed")

    def _insist(self, body: Answer, patience: float, until: float) -> Steps[Answer]:
        """Ends the hold. It is renewed meanwhile, because thousands may end at the same time."""
        path, pause, doubtful = self._ends_by.format(quoted(self.key)), Pause(0.5), False
        try:
            while True:
                try:
                    asking = self._gateways.ask(path, {"token": self.token, **body}, patience)
                    answer = (yield from asking)[1]
                except Error as error:
                    if error.status in SETTLED or now() >= until:
                        raise
                    self._gateways.outlast(error)
                    doubtful = doubtful or error.answer["doubtful"]
                    yield pause.rest()
                    continue
                return {**answer, "doubtful": doubtful or answer["doubtful"]}
        finally:
            self._renewals.leases.discard(self)

    def proclaim(self, note: str) -> Steps[None]:
        body = {"token": self.token, "note": note}
        try:
            yield from self._gateways.ask(f"elections/{quoted(self.key)}/proclaim", body, ANSWER)
        except Lost:
            self.lose()
            raise

    def detach(self) -> Steps[str]:
        self._renewals.leases.discard(self)
        yield from ()
        return f"{self.fence}:{self.token}"

    def free_at_cap(self) -> Steps[None]:
        """Frees the key of a program that hangs."""
        yield Wait(self.cap)
        yield from self.release()


class Renewals:
    """Renews all holds of a client in the background. Holds with the same TTL share a request,
    because the gateway waits for the slowest of them for a third of its TTL."""

    def __init__(self, gateways: Gateways) -> None:
        self.gateways = gateways
        self.leases: set[Lease] = set()
        self._lock = threading.Lock()
        self._changed: Signal | None = None  # None while nobody watches
        self._next_look = math.inf
        self._renewing: set[float] = set()

    def add(self, lease: Lease) -> None:
        background().start()
        self.gateways.all[self.gateways.best].reserve()
        with self._lock:
            self.leases.add(lease)
            if self._changed is None:
                self._changed = Signal()
                background().add(self._watch(), chore=False)
            elif min(lease.renew_at, now() + lease.left()) < self._next_look:
                self._changed.set()

    def _watch(self) -> Steps[None]:
        while True:
            with self._lock:
                leases, self._next_look = list(self.leases), math.inf
                self._changed = changed = Signal() if leases else None
            if changed is None:
                return
            self._next_look = self._look(leases)
            yield Wait(self._next_look, signal=changed)

    def _look(self, leases: list[Lease]) -> float:
        """Signals the losses, and begins the renewals that are due. Returns the next moment."""
        moment = now()
        following, due = moment + LOOK, set()
        for lease in leases:
            if (left := lease.left()) <= 0.0:
                lease.lose()
                if lease.is_used_up():
                    background().add(lease.free_at_cap(), chore=False)
                continue
            following = min(following, moment + left)
            if lease.renew_at > moment:
                following = min(following, lease.renew_at)
            elif lease.ttl not in self._renewing:
                due.add(lease.ttl)
        for ttl in due:
            # Holds that are due soon join in.
            soon = moment + min(ttl / 3, RENEW_AT_LEAST) / 2
            some = [it for it in leases if it.ttl == ttl and it.renew_at <= soon and not it.is_lost]
            self._renewing.add(ttl)
            background().add(
                self._renew(ttl, sorted(some, key=lambda it: it.deadline)), chore=False
            )
        return following

    def _renew(self, ttl: float, leases: list[Lease]) -> Steps[None]:
        while leases:
            size = count = 0
            while count < len(leases) and size < BATCH:
                size += 6 * len(leases[count].key.encode()) + len(leases[count].token) + 30
                count += 1
            yield from self._renew_batch(ttl, leases[:count])
            leases = leases[count:]
        self._renewing.discard(ttl)
        if (changed := self._changed) is not None:
            changed.set()

    def _renew_batch(self, ttl: float, leases: list[Lease]) -> Steps[None]:
        gateways = self.gateways
        results: list[object] = []
        body = {"holds": [{"key": lease.key, "token": lease.token} for lease in leases]}
        probe = Probe(limit=min(2.0, ttl / 9)) if len(gateways.all) > 1 else None
        trouble: Error | None = None
        try:
            sent, answer = yield from gateways.ask("renew", body, min(ANSWER, ttl * 0.36), probe)
            results = answer["holds"] if len(answer["holds"]) == len(leases) else []
        except Error as error:
            trouble = error
        for at, lease in enumerate(leases):
            given = results[at] if results else None
            result: Answer = given if isinstance(given, dict) else {}
            problem = result.get("problem") if has_fields(result.get("problem"), status=int) else {}
            if has_fields(result, left_ms=int) and result.get("key") == lease.key:
                if lease.left() > 0.0:  # a renewal that ends after the loss changes nothing
                    lease.deadline = max(lease.deadline, sent + result["left_ms"] / 1000)
                lease.renew_at = sent + min(ttl / 3, RENEW_AT_LEAST)
            elif problem and problem["status"] == 410:
                lease.lose()
            else:
                lease.renew_at = now() + lease.pause.next()
                trouble = trouble or error_of(problem or {"status": 502})
        if trouble is not None and results:  # another gateway may reach the store
            gateways.best = (gateways.best + 1) % len(gateways.all)
        gateways.outlast(trouble)
