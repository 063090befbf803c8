"""The options of the calls, and their checked form, which both ways get."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable
from typing import Any, Literal, NamedTuple, TypedDict

#: A key, and the grip of its hold.
OuterHold = tuple[str, Any]
#: The default of `ttl`, in seconds.
DEFAULT_TTL = 30.0
#: How many holds a wait names.
MOST_OUTER = 64


class TermOptions(TypedDict, total=False):
    """The options of each hold."""

    ttl: float
    wait: float | None
    owner: str | None
    cancel: threading.Event | None
    max_hold: float | None


class HoldOptions(TermOptions, total=False):
    """The options of `campaign`."""

    fail_on_deadlock: bool


class LockOptions(HoldOptions, total=False):
    """The options of `acquire`."""

    note: str | None
    shared: bool
    slots: int | None
    units: int | None
    detached: bool


class Skip(NamedTuple):
    """Why a call got no turn and no error."""

    #: Only "done" says that the work is done.
    reason: Literal["done", "running", "too_soon", "paused"]
    message: str


class MigrationOptions(TermOptions, total=False):
    """The options of `migrate`."""

    at_least: float
    retries: int
    too_long_after: float | None
    alarm_after: float | None


class JobOptions(MigrationOptions, total=False):
    """The options of `begin`."""

    every: float | None
    cron: str | None
    zone: str | None
    version: str | None
    no_later_than: float | None
    on_skip: Callable[[Skip], object] | None


class RateOptions(TypedDict, total=False):
    """The options of `take`."""

    burst: int | None
    wait: float | None
    cancel: threading.Event | None
    away: Literal["open", "closed"]


class StoreOptions(NamedTuple):
    """The options of a client that the native engine gets."""

    demand: str | None = None
    history: bool | None = None
    linger: float = 0.0
    response_timeout: float | None = None


class Terms(NamedTuple):
    ttl: float
    owner: str | None
    max_hold: float | None
    detached: bool


class LockWish(NamedTuple):
    note: str = ""
    shared: bool = False
    slots: int | None = None
    units: int | None = None
    fail_on_deadlock: bool = False
    #: The holds that the caller keeps while it waits.
    within: tuple[OuterHold, ...] = ()


class JobWish(NamedTuple):
    every: float | None
    cron: str | None
    zone: str | None
    version: str | None
    at_least: float
    retries: int
    no_later_than: float | None
    too_long_after: float | None
    alarm_after: float | None
    migration: bool | None

    def request(self, millis: Callable[[float], int | None]) -> dict[str, Any]:
        """The fields that are given. An older gateway refuses a field that it does not know."""
        fields = {name: value for name, value in self._asdict().items() if value is not None}
        times = {"every", "at_least", "no_later_than", "too_long_after", "alarm_after"}
        for name in fields.keys() & times:
            fields[f"{name}_ms"] = millis(fields.pop(name))
        return fields


class RateWish(NamedTuple):
    rate: str
    burst: int | None
    permits: int
    is_open: bool


class Decision(NamedTuple):
    """The answer of a rate. It is true if the permits were taken."""

    allowed: bool
    #: Seconds until the permits can be there; 0 if they were taken.
    retry_after: float
    #: How many permits could be taken now.
    remaining: int
    #: The burst.
    limit: int
    #: Seconds until the whole burst is there.
    reset_after: float
    #: Whether the store was away, so that this process decided alone.
    alone: bool

    def __bool__(self) -> bool:
        return self.allowed


def check_call(key: str, wait: float | None = None) -> None:
    if not isinstance(key, str):
        raise TypeError(f"a key is a string, and not {type(key).__name__}")
    if wait is not None and math.isnan(wait):  # the wait would never end
        raise ValueError("`wait` is a number of seconds or None, and not NaN")


def check_times(**times: float | None) -> None:
    for name, value in times.items():
        if value is None:
            continue
        if isinstance(value, bool) or not isinstance(value, (int, float)):
            raise TypeError(f"`{name}` is a number of seconds, and not {type(value).__name__}")
        if not 0 <= value < math.inf:
            raise ValueError(f"`{name}` is a number of seconds from 0, and not {value}")


def end_of(wait: float | None, start: float) -> float:
    return math.inf if wait is None else start + wait
