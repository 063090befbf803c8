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
WINDOW_COUNTERS = 32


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


class Window:
    """A local limit without a burst, which admits at most `limit` permits in any period."""

    def __init__(self, limit: int, period: float) -> None:
        self._limit, self._period, self.full_at = limit, period, 0.0
        self._counters: list[tuple[float, int]] = []  # permits, after the time when they return

    def take(self, permits: int, moment: float) -> tuple[float, int]:
        """Returns the time until `permits` are available (0 if taken), and the permits left."""
        counters = self._counters = [it for it in self._counters if it[0] > moment]
        free = left = self._limit - sum(count for _, count in counters)
        if permits > left:
            for end, count in counters:
                if (free := free + count) >= permits:
                    return end - moment, left
        self.full_at, slot = moment + self._period, self._period / WINDOW_COUNTERS
        is_shared = counters and counters[-1][0] // slot == self.full_at // slot
        counters.append((self.full_at, permits + (counters.pop()[1] if is_shared else 0)))
        return 0.0, left - permits


class Bucket:
    """A local token bucket (GCRA), which gains a permit every `each` seconds."""

    def __init__(self, burst: int, each: float) -> None:
        self._burst, self._each, self.full_at = burst, each, 0.0

    def take(self, permits: int, moment: float) -> tuple[float, int]:
        """Like `Window.take`."""
        owed = max(0.0, self.full_at - moment)
        lacking = owed - (self._burst - permits) * self._each
        if lacking <= 1e-9:
            lacking, owed = 0.0, owed + permits * self._each
            self.full_at = moment + owed
        return lacking, max(0, int(self._burst - owed / self._each + 1e-6))


class RateLimiter:
    """Queues denied callers locally by key, so that only the first one waits at a gateway."""

    def __init__(self, gateways: Gateways) -> None:
        self._gateways, self._queues = gateways, Queues()
        self._denials: dict[str, JsonObject] = {}  # the last denial for each key with a queue
        self._fail_open_until = 0.0
        self._polls_until = 0.0  # set if a gateway has too many waiters
        self._local: dict[tuple[str, str, int | None], Window | Bucket] = {}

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
        limit, moment = request.burst or count, now()
        if not 1 <= request.permits <= limit:
            raise Invalid(f"`permits` must be from 1 to {limit}, not {request.permits}")
        if len(self._local) % 1024 == 1023:
            self._local = {name: it for name, it in self._local.items() if it.full_at > moment}
        new = Window(count, period) if request.burst is None else Bucket(limit, period / count)
        local = self._local.setdefault((key, request.rate, request.burst), new)
        lacking, remaining = local.take(request.permits, moment)
        return {
            "allowed": not lacking,
            "limit": limit,
            "remaining": remaining,
            "retry_after_ms": math.ceil(lacking * 1000),
            "reset_after_ms": math.ceil(max(0.0, local.full_at - moment) * 1000),
            "alone": True,
        }
