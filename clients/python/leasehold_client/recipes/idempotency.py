"""Runs work once per idempotency key (called the id here), and stores its result for replay."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..block_stack import reject_nested_id
from ..calls import Calls
from ..errors import Lost, NoResult, TransactionError, reject_inner_no_result
from ..holds import Held
from ..mistakes.options import unknown_option
from ..steps import Cancel, Steps
from ..telemetry.spans import traced
from ..transactions.ambient import kept_lock, open_transactions, wait_in_seconds
from ..transactions.sqlalchemy_events import in_begin_block
from ..transport import LockRequest
from ..wishes import DEFAULT_TTL, DEFAULT_WAIT, Duration, Serializer, check_times, in_seconds
from .results import ResultCodec
from .typed_values import compact_json


class Processing(Held):
    """The hold on an id. Exiting its block records the work as done, if the work returned."""

    #: The work's return value, once it has returned.
    _returned: tuple[object, ...] = ()
    _codec: ResultCodec

    def _finish(self, error: BaseException | None) -> Steps[None]:
        if not self._returned:
            yield from super()._finish(error)
            reject_inner_no_result(self.key, error)
            return
        # Work that has noticed a loss may have returned early.
        has_seen_loss = self._is_recalled and self._may_have_seen_loss
        if self._is_over() or has_seen_loss or self._handle.remaining() <= 0.0:
            yield from self._release()
            raise Lost(
                f"the lock on {self.key!r} was lost or released before the work finished. The "
                "work is not recorded as done, so another caller may repeat it."
            )
        try:
            text = self._codec.encode(self._returned[0])
        except BaseException:  # such as a serializer's SystemExit. The work is done all the same
            yield from self._end_by(self._handle.finish(None))
            raise
        try:
            yield from self._end_by(self._handle.finish(text if isinstance(text, str) else None))
        except NoResult as rejection:  # the store has a smaller limit
            rejection.value = self._returned[0]
            raise
        if isinstance(text, NoResult):
            raise text


def fingerprint_of(payload: object) -> str | None:
    """Hashes a payload. Clients in all languages get the same hash for the same bytes or string."""
    if payload is None:
        return None
    import hashlib

    if not isinstance(payload, (bytes, bytearray, memoryview)):
        try:
            text = payload if isinstance(payload, str) else compact_json(payload, True)
            reject_hidden_items(payload)
        except TypeError as error:
            advice = "Pass bytes, a string or JSON-serializable data, ideally the raw message body."
            raise TypeError(f"the payload cannot be hashed: {error}. {advice}") from None
        payload = text.encode()
    return hashlib.sha256(payload).hexdigest()


def reject_hidden_items(payload: Any) -> None:
    """Rejects the dicts of web frameworks if `json` omits some of their items, as different
    requests would then get the same hash."""
    if isinstance(payload, dict):
        getlist = getattr(type(payload), "getlist", None)
        has_repeats = getlist and any(len(getlist(payload, it)) > 1 for it in payload)
        if has_repeats or (payload and not dict.__len__(payload)):
            raise TypeError(f"JSON omits items of a {type(payload).__name__}")
        payload = list(payload.values())
    for item in payload if isinstance(payload, (list, tuple)) else ():
        reject_hidden_items(item)


def reject_open_transaction(key: str) -> None:
    if open_transactions() or in_begin_block():
        error = TransactionError(
            f"the id {key!r} would stay done if the surrounding transaction rolled back. If the "
            "work writes rows, pass `connection=connection` instead of opening that transaction, "
            "so that the id commits with them (under Django's ATOMIC_REQUESTS, add "
            "`@transaction.non_atomic_requests`). If a rollback cannot undo the work, as with a "
            "card payment, pass `outside_effect=True`."
        )
        error.problem = "open"
        raise error


def begin_processing(
    calls: Calls,
    key: str,
    payload: object,
    on_done: Callable[[Any], object],
    *,
    keep: Duration | None = None,
    serializer: Serializer | None = None,
    on_replay: Callable[[str], object] | None = None,
    outside_effect: bool = False,
    ttl: Duration = DEFAULT_TTL,
    wait: Duration | None = DEFAULT_WAIT,
    owner: str | None = None,
    cancel: Cancel | None = None,
    max_hold: Duration | None = None,
    **unknown: object,
) -> Steps[Processing | None]:
    """Acquires the id. If the work is already done, calls `on_done(result)` and returns None."""
    if unknown:
        raise unknown_option("run_idempotent", unknown)
    check_times(keep=(kept := in_seconds("keep", keep)))
    codec = ResultCodec(key, serializer, on_replay)
    if not outside_effect:
        reject_open_transaction(key)
    transport, _ = calls.prepare(key, LockRequest(), seconds := wait_in_seconds(wait), cancel)
    reject_nested_id(transport, key, seconds)
    kept_lock(transport, key, None)
    fields = {"keep_ms": kept, "fingerprint": fingerprint_of(payload)}
    terms = calls.terms(ttl, owner, max_hold, False)
    begun = yield from traced(key, transport.idempotent(key, fields, terms, seconds))
    if isinstance(begun, dict):
        on_done(codec.replay(begun["result"]))
        return None
    held = Processing(transport, key, begun)
    held._codec, held._idempotency_key = codec, key
    return held
