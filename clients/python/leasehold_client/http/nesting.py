"""Deadlock detection for gateway requests that wait while holding other locks."""

from __future__ import annotations

from ..errors import Answer, Error
from ..logs import warn
from ..wishes import LockWish

QUIET = 0.1  # seconds that the first request waits without listing the enclosing holds


class Nesting:
    """Lists the enclosing holds in one call's requests, and handles deadlock reports. The first
    request omits them, so acquiring a free lock costs nothing extra."""

    def __init__(self, key: str, wish: LockWish) -> None:
        self._key, self._is_told = key, False
        self._fields: Answer = {}
        if wish.within:
            self._fields["within"] = [{"key": it, "fence": grip.fence} for it, grip in wish.within]
            self._fields["on_deadlock"] = "fail" if wish.fail_on_deadlock else "tell"

    @property
    def is_due(self) -> bool:
        """Whether there are enclosing holds that have not been sent yet."""
        return bool(self._fields)

    def name_holds(self, body: Answer) -> None:
        body.update(self._fields)
        self._fields = {}

    def is_unknown(self, error: Error, body: Answer) -> bool:
        """Whether an older gateway rejected the fields. If so, the wait continues without them."""
        if error.status != 422 or body.pop("within", None) is None:
            return False
        if body.pop("on_deadlock") == "fail":
            warn("the gateway does not support `fail_on_deadlock` for %r: %s", self._key, error)
        return True

    def hear(self, answer: Answer, body: Answer) -> None:
        if answer.get("deadlock") is None or self._is_told:
            return
        self._is_told = True
        said = "the wait for %r is part of a deadlock: the holders of %r wait for each other"
        warn(said, self._key, answer["deadlock"])
        if body.get("on_deadlock") == "tell":
            body["on_deadlock"] = "wait"
