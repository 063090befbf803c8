"""Handles gateway requests whose responses were lost. Such a request may have acquired the lock, so
its retry can find the key held and mistake its own hold for another client's."""

from __future__ import annotations

import math

from ..errors import Error, JsonObject, Unavailable, holder_in
from ..process import this_process
from ..steps import Steps
from ..system import now
from ..transport import Terms
from .gateways import CONNECT_TIMEOUT
from .renewals import CLOCK_DRIFT_FACTOR, Renewals
from .responses import has_fields

MAX_EXTRA_RETRIES = 10  # limits a job's retries for lost requests, so that the caller gives up


class LostResponseTracker:
    """Tracks one call's lost responses. `body` contains the fields of its requests."""

    _newest: LostResponseTracker | None = None  # this process's latest call with `newest`

    def __init__(
        self, key: str | list[str], body: JsonObject, terms: Terms, renewals: Renewals
    ) -> None:
        self._key, self._body, self._renewals = key, body, renewals
        # Only the default owner name identifies this process. Many may share a custom name.
        self._has_own_name = not terms.owner
        self._retries = body.get("retries") or 0
        #: Whether a response was lost, and whether that request had no queue token (`place`) and so
        #: would have joined the queue as a new waiter.
        self.is_lost = self._has_lost_claim = False
        #: The latest time at which a lost or proxy-repeated request may have acquired the key.
        self._taken_at = -math.inf
        if body.get("newest"):
            LostResponseTracker._newest = self

    def watch(self, request: Steps[tuple[float, JsonObject]]) -> Steps[tuple[float, JsonObject]]:
        """Sends a request, and records what its outcome shows."""
        started_at, is_claim = now(), not self._body.get("place")
        response: JsonObject = {}
        try:
            sent, response = yield from request
            return sent, response
        except Error as error:
            response = error.answer
            raise
        finally:
            holder, is_lost = holder_in(response), bool(response.get("doubtful"))
            self.is_lost |= is_lost
            self._has_lost_claim |= is_lost and is_claim and self._has_own_name
            # Containers can share a name, so only a hold that began during the request counts.
            age = holder["age_ms"] / 1000 if has_fields(holder, age_ms=int) else math.inf
            is_new = self._has_own_name and age * CLOCK_DRIFT_FACTOR <= now() - started_at
            if is_lost or (is_new and self._may_hold(response)):
                self._taken_at = now()

    def _may_hold(self, response: JsonObject) -> bool:
        """Whether the holder has this client's name, but is not a hold known to this process."""
        holder, owner = holder_in(response), self._body["owner"]
        return holder.get("owner", owner) == owner and not any(
            it.key == self._key and holder.get("fence") in (None, it.fence)
            for it in [*self._renewals.leases, *this_process().holds]
        )

    def extend_deadline(self, response: JsonObject, until: float) -> float:
        """Extends a wait until any hold created by a lost request has expired."""
        expires: float = self._taken_at + self._body["ttl_ms"] / 1000 + CONNECT_TIMEOUT
        return expires if expires > until and self._may_hold(response) else until

    def unavailable_if_lost(self, rejection: Error) -> Error:
        """Returns Unavailable instead of a "busy" error if a lost request may be the holder."""
        # The response for a pool only names the holder of its first member.
        if not (self.is_lost and (isinstance(self._key, list) or self._may_hold(rejection.answer))):
            return rejection
        message = f"a response was lost, so {self._key!r} may stay locked for up to one TTL"
        return Unavailable(f"{message}. Retry, or use a longer `wait`.", answer={"doubtful": True})

    def is_self_superseded(self, error: Error) -> bool:
        """Whether the call may be superseded by a lost request that arrived after its retry."""
        is_named = f"request from {self._body['owner']} " in f"{error} "
        return self._has_lost_claim and LostResponseTracker._newest is self and is_named

    def allow_extra_retry(self, response: JsonObject) -> bool:
        """Allows an extra retry if a lost `begin` may have been counted as a crash. The store
        cannot tell them apart, and fails a job after four crashes."""
        run, body = response.get("run"), self._body
        if self._taken_at == -math.inf or not (run and has_fields(run, failures=int)):
            return False
        seen = (response["outcome"], run.get("state"), run.get("owner"))
        is_new = (body.get("retries") or 0) < run["failures"] <= self._retries + MAX_EXTRA_RETRIES
        if is_own := is_new and seen == ("failed", "died", body["owner"]):
            body["retries"] = run["failures"]
        return bool(is_own)
