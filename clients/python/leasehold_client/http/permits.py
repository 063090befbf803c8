"""Rate limiting through gateways."""

from __future__ import annotations

import math
import re

from ..errors import AWAY, Answer, Error, Invalid
from ..steps import Pause, Steps, Wait
from ..system import now
from ..wishes import RateWish, end_of
from .answers import is_decision
from .gateways import Gateways, quoted
from .queues import Queues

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
PART = re.compile(r"(\d+[.,]?\d*|[.,]\d+|^)\s*([a-zµ]+)\s*(?:,\s+)?")
LEFT_ALONE = 1.0  # seconds that a fail-open limiter skips unreachable gateways
RATE_POLL = 20.0  # seconds: the longest long poll
ENDLESS = 1e9  # seconds


def parts_of(rate: str) -> tuple[int, float]:
    """Parses a rate into permits and period, for a fail-open limiter that has no gateway to do it.
    `clients/cases/rates.txt` checks this parser against the engine's."""
    count, _, text = (part.strip() for part in rate.partition("/"))
    text = text[2:].lower() if text[:2].lower() == "pt" else text
    text = re.sub(r"^([^:]+):([^:]+):([^:]+)$", r"\1h\2m\3s", text)
    period = 0.0
    for number, name in PART.findall(text):
        unit = next((it for names, it in UNITS.items() if re.fullmatch(names, name)), math.nan)
        period += float(number.replace(",", ".") or 1) * unit
    if not (count.isdecimal() and int(count) and period > 0) or PART.sub("", text):
        raise Invalid(f"{rate!r} is not a rate. Use a form such as 100/s, 5/min or 10/500ms.")
    return int(count), period


class Permits:
    """Queues denied callers locally by key, so that only the first one waits at a gateway."""

    def __init__(self, gateways: Gateways) -> None:
        self._gateways, self._queues = gateways, Queues()
        self._refusals: dict[str, Answer] = {}  # the last denial for each key with a queue
        self._away_until = 0.0
        self._polls_until = 0.0  # set if a gateway is too old to wait, or has too many waiters
        self._paid_at: dict[tuple[str, str], float] = {}  # when the burst is fully refilled

    def take(self, key: str, wish: RateWish, wait: float | None) -> Steps[Answer]:
        until = end_of(wait, now())
        if wish.is_open:
            parts_of(wish.rate)  # report an invalid rate now, not during an outage
        if not self._queues.is_busy(key):
            decision = yield from self._ask(key, wish, until)
            if decision["allowed"] or now() + decision["retry_after_ms"] / 1000 > until:
                return decision
            self._refusals[key] = decision
        return (yield from self._queues.in_turn(key, until, self._wait(key, wish, until)))

    def _wait(self, key: str, wish: RateWish, until: float) -> Steps[Answer]:
        if now() >= until and (refusal := self._refusals.get(key)) is not None:
            return refusal  # do not overtake waiting callers
        try:
            while True:
                decision = yield from self._ask(key, wish, until, waits=True)
                there_at = now() + decision["retry_after_ms"] / 1000
                if decision["allowed"] or there_at > until:
                    return decision
                if decision["retry_after_ms"]:  # 0 means to continue the long poll
                    self._refusals[key] = decision
                yield Wait(there_at)
        finally:
            self._refusals.pop(key, None)

    def _ask(self, key: str, wish: RateWish, until: float, waits: bool = False) -> Steps[Answer]:
        pause = Pause(2.0)
        while not wish.is_open or now() >= self._away_until:
            body: Answer = {"rate": wish.rate, "permits": wish.permits, "burst": wish.burst}
            may_wait = waits and now() >= self._polls_until
            total = min(max(0.0, until - now()), ENDLESS) if may_wait else 0.0
            # A fail-open limiter must detect an outage quickly.
            left = min(total, LEFT_ALONE if wish.is_open else RATE_POLL)
            if left:
                body["wait_ms"] = math.ceil(left * 1000)
                body["total_wait_ms"] = math.ceil(total * 1000) if total > left else None
            path, end = f"limits/{quoted(key)}/take", now() + left if wish.is_open else until
            try:
                patience = left + self._gateways.patience(end - now() - left)
                return (yield from self._gateways.ask(path, body, patience, None, end))[1]
            except Error as error:
                if error._is("exceeded") and is_decision(error.answer.get("decision")):
                    return {**error.answer["decision"], "allowed": False}
                is_full = error.status == 429 or error._is("overloaded")
                if left and (is_full or "expected one of" in str(error)):
                    self._polls_until = now() + RATE_POLL
                    continue
                if error.status not in (None, *AWAY) or (now() >= until and not wish.is_open):
                    raise
                self._gateways.outlast(error)
            if wish.is_open:
                self._away_until = now() + LEFT_ALONE
                break
            yield pause.rest(until)
        return self._alone(key, wish)

    def _alone(self, key: str, wish: RateWish) -> Answer:
        """Enforces the rate locally, for this process only."""
        count, period = parts_of(wish.rate)
        burst, each, moment = wish.burst or count, period / count, now()
        if not 1 <= wish.permits <= burst:
            raise Invalid(f"`permits` must be from 1 to the burst of {burst}, not {wish.permits}")
        if len(self._paid_at) % 1024 == 1023:
            self._paid_at = {name: at for name, at in self._paid_at.items() if at > moment}
        owed = max(0.0, self._paid_at.get((key, wish.rate), 0.0) - moment)
        lacking = owed - (burst - wish.permits) * each
        allowed = lacking <= 1e-9
        if allowed:
            owed += wish.permits * each
            self._paid_at[key, wish.rate] = moment + owed
        return {
            "allowed": allowed,
            "limit": burst,
            "remaining": max(0, int(burst - owed / each + 1e-6)),
            "retry_after_ms": 0 if allowed else math.ceil(lacking * 1000),
            "reset_after_ms": math.ceil(owed * 1000),
            "alone": True,
        }
