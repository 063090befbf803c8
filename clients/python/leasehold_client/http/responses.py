"""Validates responses, which may come from a proxy or another server instead of a gateway."""

from __future__ import annotations

import json

from ..errors import JsonObject

ACQUIRE_ANY = "acquire-any"


def parsed(body: bytes) -> JsonObject:
    """Parses a response body. Returns an empty dict unless it is a JSON object."""
    try:
        response = json.loads(body)
    except (ValueError, RecursionError):
        return {}
    return response if isinstance(response, dict) else {}


def has_fields(response: object, **fields: type) -> bool:
    """Whether a response has fields of these types. Integers must be from 0 to 2^64 - 1."""
    if not isinstance(response, dict):
        return False
    if any(type(response.get(name)) is not kind for name, kind in fields.items()):
        return False
    return all(0 <= response[name] < 2**64 for name, kind in fields.items() if kind is int)


def is_grant(response: object) -> bool:
    return has_fields(response, key=str, token=str, fence=int, waited_ms=int, left_ms=int)


def is_decision(response: object) -> bool:
    times = {"retry_after_ms": int, "reset_after_ms": int}
    return has_fields(response, allowed=bool, limit=int, remaining=int, **times)


def has_places(response: JsonObject) -> bool:
    places = response["places"] if has_fields(response, places=list) else []
    return bool(places) and all(has_fields(it, key=str, token=str) for it in places)


def is_settled(problem: JsonObject) -> bool:
    """Whether a 409 says why a job does not run, or has the result of completed work."""
    if str(problem.get("type")).endswith("#done"):
        return problem.get("result", ...) is None or has_fields(problem, result=str)
    return has_fields(problem, outcome=str, action=str, reason=str, message=str)


def is_plan(response: JsonObject) -> bool:
    is_whole = has_fields(response, release=list, acquire=list, wanted=int, again_ms=int)
    is_whole = is_whole and has_fields(response, warnings=list, state=str)
    return is_whole and all(type(it) is str for it in response["release"] + response["acquire"])


def is_valid_response(path: str, response: JsonObject) -> bool:
    """Whether a response has the fields that this path's callers read."""
    kind, *rest = path.split("?")[0].split("/")
    verb = rest[1] if len(rest) == 2 else kind
    if verb in ("acquire", "campaign"):
        return is_grant(response) if "token" in response else has_fields(response, place=str)
    if verb == ACQUIRE_ANY:
        is_last = response.get("places") == [] or has_places(response)
        return is_grant(response) and is_last if "token" in response else has_places(response)
    if verb == "rebalance":
        return is_plan(response)
    if verb == "retry":
        return has_fields(response, is_allowed=bool, detail=str)
    if verb in ("pause", "resume"):
        return "pause" in response
    if verb == "unfreeze":
        return has_fields(response, was_frozen=bool)
    if verb == "begin":
        return is_grant(response.get("turn"))
    if verb == "elections":
        return "leader" in response
    if verb in ("release", "resign"):
        return has_fields(response, held=bool)
    if verb == "renew":
        return has_fields(response, left_ms=int) if rest else has_fields(response, holds=list)
    if verb == "jobs":
        return has_fields(response, jobs=list)
    if verb == "history":
        return has_fields(response, holds=list, runs=list)
    if verb in ("locks", "break", "freeze"):
        return has_fields(response, holders=list)
    return is_decision(response) if verb == "take" else "key" in response
