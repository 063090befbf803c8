"""Deadlock detection through gateways. A waiting request lists the locks that its caller already
holds (the enclosing holds), and the gateway reports any cycle of waits."""

from __future__ import annotations

from ..errors import JsonObject
from ..logs import warn
from ..transport import LockRequest


class DeadlockDetection:
    """Lists the enclosing holds in one call's requests, and handles deadlock reports. The first
    request omits them, so acquiring a free lock costs nothing extra."""

    def __init__(self, key: str, request: LockRequest) -> None:
        self._key, self._has_warned = key, False
        self._fields: JsonObject = {}
        if request.within:
            self._fields["within"] = [
                {"key": it, "fence": handle.fence} for it, handle in request.within
            ]
            self._fields["on_deadlock"] = "fail" if request.fail_on_deadlock else "tell"

    def add_holds(self, body: JsonObject) -> None:
        body.update(self._fields)
        self._fields = {}

    def handle_response(self, response: JsonObject, body: JsonObject) -> None:
        if response.get("deadlock") is None or self._has_warned:
            return
        self._has_warned = True
        message = "the wait for %r is part of a deadlock: the holders of %r wait for each other"
        warn(message, self._key, response["deadlock"])
        if body.get("on_deadlock") == "tell":
            body["on_deadlock"] = "wait"
