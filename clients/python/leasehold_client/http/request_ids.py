"""The random id by which gateways recognize a repeated request, and give it the same grant."""

from __future__ import annotations

import os

from ..background import background
from ..steps import Steps


class RequestId:
    """A request body's `request_id`. The secret is wrapped, so that `repr` does not show it.

    A late response may contain the very grant that a retry has delivered to the caller. It is
    therefore only released once the id is retired, when neither a call nor a hold uses it."""

    def __init__(self) -> None:
        self.secret = os.urandom(16).hex()
        self._deferred: list[Steps[None]] | None = []

    def once_retired(self, release: Steps[None]) -> Steps[None]:
        if self._deferred is None:
            yield from release
        else:
            self._deferred.append(release)

    def retire(self) -> None:
        deferred, self._deferred = self._deferred or [], None
        for release in deferred:
            background().add(release, shielded=True)
