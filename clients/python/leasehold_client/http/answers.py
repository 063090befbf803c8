"""Validates responses, which may come from a proxy or another server instead of a gateway."""

from __future__ import annotations

import json

from ..errors import Answer
from .pools import ACQUIRE_ANY


def parsed(said: bytes) -> Answer:
    """Parses a response body. Returns an empty dict unless it is a JSON object."""
    try:
        answer = json.loads(said)
    except (ValueError, RecursionError):
        return {}
    return answer if isinstance(answer, dict) else {}


def has_fields(answer: object, **fields: type) -> bool:
    """Whether a response has fields of these types. Integers must be from 0 to 2^64 - 1."""
    if not isinstance(answer, dict):
        return False
    if any(type(answer.get(name)) is not kind for name, kind in fields.items()):
        return False
    return all(0 <= answer[name] < 2**64 for name, kind in fields.items() if kind is int)


def is_grant(answer: object) -> bool:
    return has_fields(answer, key=str, token=str, fence=int, waited_ms=int, left_ms=int)


def is_decision(answer: object) -> bool:
    times = {"retry_after_ms": int, "reset_after_ms": int}
    return has_fields(answer, allowed=bool, limit=int, remaining=int, **times)


def has_places(answer: Answer) -> bool:
    places = answer["places"] if has_fields(answer, places=list) else []
    return bool(places) and all(has_fields(it, key=str, token=str) for it in places)


def is_delivery(answer: Answer) -> bool:
    """A response without a turn means that the work is done, so every field must be present."""
    if answer.get("turn", ...) is not None:
        return is_grant(answer.get("turn"))
    return answer.get("result", ...) is None or has_fields(answer, result=str)


def is_plan(answer: Answer) -> bool:
    is_whole = has_fields(answer, release=list, acquire=list, wanted=int, again_ms=int)
    is_whole = is_whole and has_fields(answer, warnings=list, state=str)
    return is_whole and all(type(it) is str for it in answer["release"] + answer["acquire"])


def is_answer(path: str, answer: Answer) -> bool:
    """Whether a response has the fields that this path's callers read."""
    kind, *rest = path.split("?")[0].split("/")
    verb = rest[1] if len(rest) == 2 else kind
    if verb in ("acquire", "campaign"):
        return is_grant(answer) if "token" in answer else has_fields(answer, place=str)
    if verb == ACQUIRE_ANY:
        is_last = answer.get("places") == [] or has_places(answer)
        return is_grant(answer) and is_last if "token" in answer else has_places(answer)
    if (kind, verb) == ("idempotency", "begin"):
        return is_delivery(answer)
    if verb == "rebalance":
        return is_plan(answer)
    if verb == "unfreeze":
        return has_fields(answer, was_frozen=bool)
    if verb == "begin":
        is_turn = answer.get("outcome") == "turn"
        return is_grant(answer.get("turn")) if is_turn else has_fields(answer, outcome=str)
    if verb == "elections":
        return "leader" in answer
    if verb in ("release", "resign"):
        return has_fields(answer, held=bool)
    if verb == "renew":
        return has_fields(answer, left_ms=int) if rest else has_fields(answer, holds=list)
    if verb == "jobs":
        return has_fields(answer, jobs=list)
    if verb == "history":
        return has_fields(answer, holds=list, runs=list)
    if verb in ("locks", "break", "freeze"):
        return has_fields(answer, holders=list)
    return is_decision(answer) if verb == "take" else "key" in answer
