"""Requests for any one lock of a pool (`acquire_any`). They are like lock requests, but have
`keys`, and a list of queue tokens as their `place`."""

from __future__ import annotations

from typing import Any

from ..errors import JsonObject

ACQUIRE_ANY = "acquire-any"


def pool_request(claim: JsonObject) -> JsonObject:
    """Converts a request's fields to the gateway's pool format."""
    lock = {name: value for name, value in claim.items() if name not in ("keys", "place")}
    return {"keys": claim["keys"], "lock": lock, "places": claim.get("place", [])}


def places_of(key: Any, place: Any) -> list[tuple[str, str]]:
    """Returns each key that a request is queued for, with the token that leaves that queue."""
    return [(it["key"], it["token"]) for it in place] if isinstance(place, list) else [(key, place)]
