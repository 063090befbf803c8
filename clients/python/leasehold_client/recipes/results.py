"""Encodes the results of idempotent work as strings for a store or database."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..errors import NoResult
from ..generated.constants import MAX_RESULT_BYTES
from ..wishes import Serializer
from .typed_values import (
    as_builtin,
    compact_json,
    is_plain_json,
    join_value,
    parse_json,
    split_value,
)

#: Starts a typed result's first line, followed by the format version, language and types.
TYPED_RESULT = "leasehold-result/"


def typed_text(value: object) -> str:
    """Returns plain JSON if parsing it gives the same value, and otherwise adds the types."""
    plain, types = split_value(value)
    if not types:
        return compact_json(plain)
    join_value(plain, types)  # fail now if a replay could never work
    return f"{TYPED_RESULT}1 python {compact_json(types)}\n{compact_json(plain)}"


class ResultCodec:
    """Encodes and replays results according to one call's options."""

    def __init__(
        self, key: str, serializer: Serializer | None, on_replay: Callable[[str], object] | None
    ) -> None:
        if serializer is not None and not all(
            callable(getattr(serializer, it, None)) for it in ("dumps", "loads")
        ):
            raise TypeError("`serializer` must have `dumps` and `loads`, like the `json` module")
        if on_replay is not None:
            import inspect

            if not callable(on_replay) or inspect.iscoroutinefunction(on_replay):
                raise TypeError("`on_replay` must be a synchronous function that takes the id")
        self._key, self._serializer, self._on_replay = key, serializer, on_replay

    def encode(self, value: object, stores_nul: bool = False) -> str | NoResult:
        """Encodes a result. An error is returned rather than raised, because the work must still be
        recorded as done."""
        try:
            text = self._text_of(value)
            if not isinstance(text, str) or ("\0" in text and not stores_nul):
                raise TypeError("the serializer's `dumps` must return a string without NUL")
            if len(text.encode()) > MAX_RESULT_BYTES:
                raise ValueError(f"it exceeds {MAX_RESULT_BYTES} bytes")
            return text
        except Exception as cause:
            error = self._no_result(f"was not stored ({cause})")
            error.value, error.__cause__ = value, cause
            return error

    def replay(self, text: str | None) -> Any:
        if self._on_replay is not None:
            self._on_replay(self._key)
        if text is None:
            raise self._no_result("was too large or could not be encoded")
        try:
            return self._value_of(text)
        except Exception as cause:
            raise self._no_result(f"cannot be read ({cause})") from cause

    def _text_of(self, value: object) -> str:
        if self._serializer is not None:
            return self._serializer.dumps(value)
        try:
            # `encode` rejects a result that is too large.
            if len(text := compact_json(value)) > MAX_RESULT_BYTES or is_plain_json(value):
                return text
        except TypeError:
            return typed_text(value)
        try:
            return typed_text(value)
        except TypeError:  # an SDK's response is often a subclass of `dict`
            return typed_text(as_builtin(value))

    def _value_of(self, text: str) -> Any:
        import re

        if typed := re.match(TYPED_RESULT + r"([0-9]+) (\S+) ?(.*)\n", text):
            text = text[typed.end() :]
            if typed[1] != "1":
                raise ValueError("it was stored by a newer version of leasehold")
            if typed[2] == "python":
                return join_value(parse_json(text), parse_json(typed[3]))
        if self._serializer is not None:
            return self._serializer.loads(text)
        try:
            return parse_json(text)
        except (ValueError, RecursionError):
            if typed:
                raise
            return text  # the CLI can store any string

    def _no_result(self, reason: str) -> NoResult:
        return NoResult(
            f"the work for {self._key!r} is done and recorded, but its result {reason}. "
            "Acknowledge the message. To avoid this, return a small, simple value such as the id "
            "of the new record. In a view, decorate an inner function that returns that value, and "
            "build the response outside it.",
            422,
            {"reason": "no-result"},
        )
