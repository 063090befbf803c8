"""The way of a grant to the caller's code.

Only a call that raises an exception releases its grant. Once the call has returned, code of the
user may have the hold, so the hold stays.
"""

from __future__ import annotations

from typing import Any, TypeVar

from .drivers import need_asyncio, run, run_async
from .errors import Cancelled, closed_during_wait
from .holds import Held
from .introspection import cancel_of_call
from .steps import Cancel, Pending, Steps

Taken = TypeVar("Taken", bound="Held | None")


class Claim:
    """Answers for a grant from the beginning of a call. The outermost function of the call makes
    the claim, and abandons it after any exception."""

    held: Any = None
    _pending = Pending()

    def take(self, steps: Steps[Taken], cancel: Cancel | None) -> Taken:
        self._pending = next(steps)  # the request begins only when somebody waits for it
        held: Taken = run(steps, cancel, self._pending)
        self.held = held
        if held is not None:
            held._keep()
            if cancel is not None and cancel.is_set():
                held.release()
                raise Cancelled("the wait was cancelled")
            self._refuse_after_close()
        return held

    async def take_async(self, steps: Steps[Taken], task: Any) -> Taken:
        self._pending = next(steps)
        held: Taken = await run_async(steps, task, self._pending)
        self.held = held
        if held is not None:
            held._keep()
            self._refuse_after_close()
        return held

    def _refuse_after_close(self) -> None:
        """A way cannot end a wait whose grant has arrived. `close` counts before it lists the
        holds, and this follows `_keep`. So one of them finds the hold, also between threads."""
        if self.held._way.closings != self._pending.closings:
            raise closed_during_wait()

    def abandon(self, _statement: object = None) -> None:
        if self.held is None:
            self._pending.abandon()
        else:
            self.held._abandon()


def take_hold(steps: Steps[Taken], cancel: Cancel | None) -> Taken:
    """Takes a hold without a block. A method of the client returns the result."""
    claim = Claim()
    try:
        held = claim.take(steps, cancel_of_call(2, cancel))
        if held is not None:
            held._warn_if_dropped()
        return held
    except BaseException:
        claim.abandon()
        raise


async def take_hold_async(steps: Steps[Taken]) -> Taken:
    """`take_hold` for asyncio."""
    claim, task = Claim(), need_asyncio()
    try:
        held = await claim.take_async(steps, task)
        if held is not None:
            held._warn_if_dropped()
        return held
    except BaseException:
        claim.abandon()
        raise
