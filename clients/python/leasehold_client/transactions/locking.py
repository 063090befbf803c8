"""The locks of a fenced transaction."""

from __future__ import annotations

from typing import Any

from ..calls import Calls
from ..errors import InProgress, NotAcquired, held_by
from ..generated.options import LockOptions, acquire_fields
from ..generated.sql import SQL_RULES
from ..holds import HeldAll
from ..mistakes.options import unknown_option
from ..outer import refuse_nested_id
from ..steps import Cancel, Steps, started
from ..system import now
from ..telemetry.spans import traced
from ..way import Grip, release_all
from ..wishes import DEFAULT_TTL, MOST_OUTER, Duration, LockWish, in_seconds
from .protocol import message_of


class Transaction(HeldAll):
    """The locks of a fenced transaction. Run all statements on `connection`. `fences` maps each key
    to its fencing token. `key` and `fence` refer to the id, or otherwise to the first key."""

    _is_plain = False
    #: During the work, the pool that provided the connection.
    _pool: object = None


def lock_for_transaction(
    calls: Calls,
    ids: list[str],
    keys: list[str],
    *,
    ttl: Duration = DEFAULT_TTL,
    wait: Duration | None = None,
    owner: str | None = None,
    cancel: Cancel | None = None,
    max_hold: Duration | None = None,
    fail_on_deadlock: bool = False,
    **options: Any,
) -> Steps[Transaction]:
    """Locks the id, if there is one, and then the keys, all within one `wait`."""
    keys = [it for it in keys if it not in ids]
    for name in ("shared", "slots", "stored_slots", "units", "detached"):
        if not options.get(name):
            options.pop(name, None)
    if unknown := options.keys() - LockOptions.__annotations__:
        raise unknown_option("transaction", unknown)
    allowed = SQL_RULES.options + (SQL_RULES.single_lock_options if len(ids + keys) == 1 else [])
    if refused := options.keys() - allowed:
        raise TypeError(message_of("bad-option", detail=min(refused)))
    fields = acquire_fields(**options)
    wish, seconds = LockWish(fields, bool(fail_on_deadlock)), in_seconds("wait", wait)
    for key in ids + keys:
        way, wish = calls.ready(key, wish, seconds, cancel)
    terms, begun = calls.terms(ttl, owner, max_hold, False), now()
    grips: list[Grip] = []

    def claim(wish: LockWish, wait: float | None) -> Steps[list[Grip]]:
        for key in ids:
            refuse_nested_id(way, key, wait)
            first = terms._replace(max_hold=None) if keys else terms  # the work starts later
            grips.append((yield from way.acquire(key, wish, first, wait)))
            wish = wish._replace(within=(*wish.within, (key, grips[0]))[-MOST_OUTER:])
            wait = wait and max(0.0, round(begun + wait - now(), 3))
        if len(keys) == 1:
            grips.append((yield from way.acquire(keys[0], wish, terms, wait)))
        elif keys:
            grips.extend((yield from way.acquire_all(keys, wish, terms, wait)))
        return grips

    try:
        yield from traced(ids + keys, claim(wish, seconds))
    except NotAcquired as error:
        if ids and not grips and type(error) is NotAcquired:
            way.count(ids[0], "in_progress")
            said = f"the work for {ids[0]!r} is in progress{held_by(error.answer)}. Retry later."
            raise InProgress(said, error.status, error.answer) from None
        yield from release_all(grips)
        raise
    except BaseException:
        started(release_all(grips))
        raise
    held = Transaction(way, ids + keys, grips)
    held._idempotency_key = next(iter(ids), None)
    return held
