"""Finds work that has not run yet in a fenced transaction's result. It is only used for a result
that cannot be stored, where the call fails anyway, to roll back instead of marking the id as done.
"""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Generator
from types import CoroutineType, MemberDescriptorType, SimpleNamespace
from typing import Any

from ..work import LAZY

CONTAINERS: tuple[type, ...] = (dict, list, tuple, set, frozenset, deque, type({}.values()))
MAX_PARTS = 1000


def unfinished_parts(result: object) -> list[object]:
    """Finds items in nested containers whose work may not have run yet. It goes by their classes,
    because any attribute access could evaluate a lazy proxy."""
    parts: list[Any] = [result]
    try:
        for part in parts:
            if issubclass(type(part), CONTAINERS):
                items = dict.values(part) if isinstance(part, dict) else part
                parts += itertools.islice(items, MAX_PARTS - len(parts))
            elif type(part) is SimpleNamespace or hasattr(type(part), "__dataclass_fields__"):
                parts += itertools.islice(stored_fields(part), MAX_PARTS - len(parts))
        return [it for it in parts if type(it) not in (str, int, dict, list) and is_unfinished(it)]
    except Exception:  # an application's `__iter__` or `done` must not fail finished work
        return []


def stored_fields(part: Any) -> Generator[object, None, None]:
    """Yields field values without reading properties or ORM attributes, which might run a query."""
    stored = getattr(part, "__dict__", {})
    for name in getattr(type(part), "__dataclass_fields__", stored):
        is_slot = type(vars(type(part)).get(name)) is MemberDescriptorType
        yield getattr(part, name, None) if is_slot else stored.get(name)


def is_unfinished(part: Any) -> bool:
    if (kind := type(part)) is CoroutineType:
        import inspect

        return inspect.getcoroutinestate(part) == inspect.CORO_CREATED
    if hasattr(kind, "add_done_callback") and hasattr(kind, "done"):
        return not part.done()
    is_statement = getattr(kind, "is_dml", None) is True or kind.__name__ == "TextClause"
    return is_statement or issubclass(kind, LAZY)  # a SQLAlchemy statement that may write
