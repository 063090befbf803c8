"""Rate limiting through gateways. With `away="open"`, the limiter fails open: during an outage it
enforces the rate locally, for this process only."""

from __future__ import annotations

import math
import re

from ..errors import OUTAGE_STATUSES, Error, Invalid, JsonObject
from ..steps import Backoff, Steps, Wait
from ..system import now
from ..transport import RateRequest
from ..wishes import deadline_of
from .gateways import Gateways, quoted
from .queues import Queues
from .responses import is_decision

UNITS = {
    "w|weeks?": 604_800.0,
    "d|days?": 86_400.0,
    "h|hrs?|hours?": 3600.0,
    "m|mins?|minutes?": 60.0,
    "s|secs?|seconds?": 1.0,
    "ms|msecs?|millis?|milliseconds?": 1e-3,
    "[uµ]s|[uµ]secs?|micros?|microseconds?": 1e-6,
    "ns|nsecs?|nanos?|nanoseconds?": 1e-9,
}
DURATION_PART = re.compile(r"(\d+[.,]?\d*|[.,]\d+|^)\s*([a-zµ]+)\s*(?:,\s+)?")
FAIL_OPEN_PERIOD = 1.0  # seconds that a fail-open limiter skips unreachable gateways
RATE_POLL = 20.0  # seconds: the longest long poll
MAX_TOTAL_WAIT = 1e9  # seconds


def parse_rate(rate: str) -> tuple[int, float]:
    """Parses a rate into permits and period, for a fail-open limiter that has no gateway to do it.
    `clients/cases/rates.txt` checks this parser against the engine's."""
    count, _, text = (part.strip() for part in rate.partition("/"))
    text = text[2:].lower() if text[:2].lower() == "pt" else text
    text = re.sub(r"^([^:]+):([^:]+):([^:]+)$", r"\1h\2m\3s", text)
    period = 0.0
    for number, name in DURATION_PART.findall(text):
        unit = next((it for names, it in UNITS.items() if re.fullmatch(names, name)), math.nan)
        period += float(number.replace(",", ".") or 1) * unit
    if not (count.isdecimal() and int(count) and period > 0) or DURATION_PART.sub("", text):
        raise Invalid(f"{rate!r} is not a rate. Use a form such as 100/s, 5/min or 10/500ms.")
    return int(count), period


class RateLimiter:
    """Queues denied callers locally by key, so that only the first one waits at a gateway."""

    def __init__(self, gateways: Gateways) -> None:
        self._gateways, self._queues = gateways, Queues()
        self._denials: dict[str, JsonObject] = {}  # the last denial for each key with a queue
        self._fail_open_until = 0.0
        self._polls_until = 0.0  # set if a gateway has too many waiters
        self._refilled_at: dict[tuple[str, str], float] = {}  # when the burst is fully refilled

    def take(self, key: str, request: RateRequest, wait: float | None) -> Steps[JsonObject]:
        until = deadline_of(wait, now())
        if request.is_open:
            parse_rate(request.rate)  # report an invalid rate now, not during an outage
        if not self._queues.is_busy(key):
            decision = yield from self._request(key, request, until)
            if decision["allowed"] or now() + decision["retry_after_ms"] / 1000 > until:
                return decision
            self._denials[key] = decision
        return (yield from self._queues.run_queued(key, until, self._wait(key, request, until)))

    def _wait(self, key: str, request: RateRequest, until: float) -> Steps[JsonObject]:
        if now() >= until and (denial := self._denials.get(key)) is not None:
            return denial  # do not overtake waiting callers
        try:
            while True:
                decision = yield from self._request(key, request, until, waits=True)
                available_at = now() + decision["retry_after_ms"] / 1000
                if decision["allowed"] or available_at > until:
                    return decision
                if decision["retry_after_ms"]:  # 0 means to continue the long poll
                    self._denials[key] = decision
                yield Wait(available_at)
        finally:
            self._denials.pop(key, None)

    def _request(
        self, key: str, request: RateRequest, until: float, waits: bool = False
    ) -> Steps[JsonObject]:
        backoff = Backoff(2.0)
        while not request.is_open or now() >= self._fail_open_until:
            body: JsonObject = {
                "rate": request.rate,
                "permits": request.permits,
                "burst": request.burst,
            }
            may_wait = waits and now() >= self._polls_until
            total = min(max(0.0, until - now()), MAX_TOTAL_WAIT) if may_wait else 0.0
            # A fail-open limiter must detect an outage quickly.
            left = min(total, FAIL_OPEN_PERIOD if request.is_open else RATE_POLL)
            if left:
                body["wait_ms"] = math.ceil(left * 1000)
                body["total_wait_ms"] = math.ceil(total * 1000) if total > left else None
            path, end = f"limits/{quoted(key)}/take", now() + left if request.is_open else until
            try:
                timeout = left + self._gateways.response_allowance(end - now() - left)
                return (yield from self._gateways.ask(path, body, timeout, None, end))[1]
            except Error as error:
                if error._is("exceeded") and is_decision(error.answer.get("decision")):
                    return {**error.answer["decision"], "allowed": False}
                if left and (error.status == 429 or error._is("overloaded")):
                    self._polls_until = now() + RATE_POLL
                    continue
                if error.status not in (None, *OUTAGE_STATUSES) or error._is("store-failed"):
                    raise
                # While credentials are rotated, a rejected login is retried but never fails open.
                is_open = request.is_open and error.answer.get("reason") != "login-rejected"
                if now() >= until and not is_open:
                    raise
                self._gateways.note_outage(error)
            if is_open:
                self._fail_open_until = now() + FAIL_OPEN_PERIOD
                break
            yield backoff.sleep(until)
        return self._take_locally(key, request)

    def _take_locally(self, key: str, request: RateRequest) -> JsonObject:
        count, period = parse_rate(request.rate)
        burst, each, moment = request.burst or count, period / count, now()
        if not 1 <= request.permits <= burst:
            raise Invalid(
                f"`permits` must be from 1 to the burst of {burst}, not {request.permits}"
            )
        if len(self._refilled_at) % 1024 == 1023:
            self._refilled_at = {name: at for name, at in self._refilled_at.items() if at > moment}
        owed = max(0.0, self._refilled_at.get((key, request.rate), 0.0) - moment)
        lacking = owed - (burst - request.permits) * each
        allowed = lacking <= 1e-9
        if allowed:
            owed += request.permits * each
            self._refilled_at[key, request.rate] = moment + owed
        return {
            "allowed": allowed,
            "limit": burst,
            "remaining": max(0, int(burst - owed / each + 1e-6)),
            "retry_after_ms": 0 if allowed else math.ceil(lacking * 1000),
            "reset_after_ms": math.ceil(owed * 1000),
            "alone": True,
        }
