"""Splits an idempotent call's result into plain JSON and a type description, so that a replay can
return the same types.

The description is 0 for a plain value, and otherwise a list that starts with a type name. Because
it comes from the store, it can only name classes that are already loaded, and decoding runs neither
a dataclass's `__init__` nor a model's validators.
"""

from __future__ import annotations

import functools
import itertools
import sys
from collections import Counter, OrderedDict
from collections.abc import Callable, Iterable
from typing import Any, get_origin

from .web_responses import join_response, split_response, web_framework_of

SCALAR_TYPES = (str, int, float, bool, type(None))
COLLECTION_TYPES: dict[str, Any] = {it.__name__: it for it in (list, tuple, set, frozenset)}
DICT_TYPES: dict[str, Any] = {it.__name__: it for it in (dict, OrderedDict, Counter)}


def compact_json(value: object, sort_keys: bool = False) -> str:
    return json_encoder(sort_keys)(value)


@functools.cache
def json_encoder(sort_keys: bool) -> Callable[[object], str]:
    import json

    return json.JSONEncoder(
        ensure_ascii=False, allow_nan=False, separators=(",", ":"), sort_keys=sort_keys
    ).encode


def parse_json(text: str) -> Any:
    import json

    return json.loads(text, parse_constant=int)  # NaN is not JSON, and `int` rejects it


@functools.cache
def text_types() -> dict[str, tuple[Any, Callable[[Any], str], Callable[[str], Any]]]:
    """The types that are stored as strings, each with its encoder and decoder."""
    from base64 import b64decode, b64encode
    from datetime import date, datetime, time, timedelta
    from decimal import Decimal
    from ipaddress import IPv4Address, IPv6Address, ip_address
    from pathlib import Path
    from uuid import UUID

    def duration_text(value: timedelta) -> str:
        seconds, rest = divmod(abs(value), timedelta(seconds=1))
        return f"{'-' * (value.days < 0)}PT{seconds}.{rest.microseconds:06}S"

    def duration(text: str) -> timedelta:
        return timedelta(microseconds=int(text[:-1].replace("PT", "").replace(".", "")))

    return {
        "uuid": (UUID, str, UUID),
        "decimal": (Decimal, str, Decimal),
        "datetime": (datetime, datetime.isoformat, datetime.fromisoformat),  # also a date
        "date": (date, date.isoformat, date.fromisoformat),
        "time": (time, time.isoformat, time.fromisoformat),
        "timedelta": (timedelta, duration_text, duration),
        "bytes": ((bytes, bytearray), lambda it: b64encode(it).decode(), b64decode),
        "path": (Path, str, Path),
        "ip": ((IPv4Address, IPv6Address), str, ip_address),
    }


def class_family(kind: type) -> str | None:
    for family, module, name in (
        ("enum", "enum", "Enum"),
        ("model", "pydantic.main", "BaseModel"),
        ("url", "pydantic.networks", "AnyUrl"),
    ):
        if issubclass(kind, getattr(sys.modules.get(module), name, ())):
            return family
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        return "namedtuple"
    return "dataclass" if hasattr(kind, "__dataclass_fields__") else None


def declared_fields(kind: Any) -> dict[str, Any]:
    import dataclasses

    if class_family(kind) == "model":
        return {name: it.annotation for name, it in kind.model_fields.items()}
    if class_family(kind) == "namedtuple":  # its values are stored by position
        return {f"{at} {name}": "" for at, name in enumerate(kind._fields)}
    return {it.name: it.type for it in dataclasses.fields(kind)}


def fields_checksum(kind: type) -> int:
    """Hashes a class's field names and types, to detect that it changed after a result was stored.
    Generic types are omitted, because their names vary between Python versions."""
    import binascii

    fields = []
    for name, annotation in sorted(declared_fields(kind).items()):
        text = "" if get_origin(annotation) else str(getattr(annotation, "__name__", annotation))
        text = text.rpartition(".")[2]
        fields.append([name, text if text.isidentifier() else ""])
    return binascii.crc32(compact_json(fields).encode())


def loaded_class(name: str) -> Any:
    module, _, path = name.partition(":")
    if "<" not in path and "[" not in path:
        # `getattr` could trigger an import in a lazy module.
        return functools.reduce(lambda it, at: vars(it)[at], path.split("."), sys.modules[module])
    # Local classes and generic models are not module attributes. Search newest classes first.
    classes: list[type] = [object]
    while classes:
        kind = classes.pop()
        if kind.__qualname__ == path and kind.__module__ == module:
            return kind
        classes += type.__subclasses__(kind)
    raise KeyError(name)


def is_plain_json(value: Any) -> bool:
    """Whether parsing the value's JSON gives the same types. A subclass of a built-in type would
    lose its methods and its attributes."""
    if type(value) is dict:
        return {str}.issuperset(map(type, value)) and all(map(is_plain_json, value.values()))
    return all(map(is_plain_json, value)) if type(value) is list else type(value) in SCALAR_TYPES


def split_value(value: Any) -> tuple[Any, Any]:
    """Returns the plain value and its types."""
    if type(value) in SCALAR_TYPES:
        return value, 0
    if (family := class_family(type(value))) is not None:
        plain, *details = split_instance(family, value)
        return plain, [family, f"{type(value).__module__}:{type(value).__qualname__}", *details]
    if type(value) in DICT_TYPES.values():
        keys, key_types = split_items(map(split_key, value))
        items, types = split_items(map(split_value, value.values()))
        if len(set(keys)) < len(keys):
            raise ValueError("two dict keys serialize to the same string")
        plain = {key: items[at] for at, key in enumerate(keys)}
        is_plain = type(value) is dict and not any(key_types + types)
        return plain, 0 if is_plain else [type(value).__name__, key_types, types]
    for name, kind in COLLECTION_TYPES.items():
        if type(value) is kind:
            items, types = split_items(map(split_value, value))
            return items, [name, types] if kind is not list or any(types) else 0
    for name, (kind, to_text, _) in text_types().items():
        if isinstance(value, kind):
            return to_text(value), [name]
    if (framework := web_framework_of(value)) is not None:
        parts, part_types = split_value(split_response(framework, value))
        return parts, ["response", framework, part_types]
    raise TypeError(f"a value of type {type(value).__name__} needs a `serializer`")


def as_builtin(value: Any) -> Any:
    """Replaces the subclasses in JSON-serializable data with their built-in base classes."""
    if isinstance(value, dict):
        items = dict(value.items())
        if items != dict(dict.items(value)):
            raise TypeError(f"a {type(value).__name__} hides items, and needs a `serializer`")
        return {as_builtin(key): as_builtin(it) for key, it in items.items()}
    family = class_family(type(value))
    if isinstance(value, tuple):
        kind = type(value) if family == "namedtuple" else tuple
        return tuple.__new__(kind, map(as_builtin, value))
    if isinstance(value, list):
        return list(map(as_builtin, value))
    if family == "enum" or value is None or isinstance(value, bool):
        return value
    if isinstance(value, str):
        return str.__str__(value)
    return int.__int__(value) if isinstance(value, int) else float.__float__(value)


def split_key(key: object) -> tuple[str, Any]:
    plain, types = split_value(key)
    return (plain, types) if isinstance(plain, str) else (compact_json(plain), ["key", types])


def split_items(items: Iterable[tuple[Any, Any]]) -> tuple[list[Any], list[Any]]:
    """Separates values from their types. If all types are equal, only one is kept."""
    pairs = list(items)
    types = [it for _, it in pairs]
    return [it for it, _ in pairs], types[:1] if all(it == types[0] for it in types) else types


def split_instance(family: str, value: Any) -> tuple[Any, ...]:
    if family in ("enum", "url"):
        return split_value(value.value if family == "enum" else str(value))
    kind = type(value)
    has_more = f"{kind.__name__} has state outside its fields, and needs a `serializer`"
    if family == "namedtuple":
        if getattr(value, "__dict__", None):
            raise TypeError(has_more)
        return *split_value(list(value)), fields_checksum(kind)
    fields = {name: getattr(value, name) for name in declared_fields(kind)}
    if family == "dataclass":
        fields.update(getattr(value, "__dict__", {}))  # `__post_init__` may have set more
        fields.pop("__orig_class__", None)
        return *split_value(fields), fields_checksum(kind)
    fields.update(value.model_extra or {})
    if kind.model_construct(_fields_set=value.model_fields_set, **fields) != value:
        raise TypeError(has_more)
    unset = sorted(fields.keys() - value.model_fields_set)
    return *split_value(fields), fields_checksum(kind), unset


def join_value(plain: Any, types: Any) -> Any:
    """The reverse of `split_value`."""
    if not types:
        return plain
    name, *details = types
    if name == "key":
        return join_value(parse_json(plain), *details)
    if name == "response":
        return join_response(details[0], *join_value(plain, details[1]))
    if name in DICT_TYPES:
        keys, items = join_items(plain, details[0]), join_items(plain.values(), details[1])
        return DICT_TYPES[name]({key: items[at] for at, key in enumerate(keys)})
    if name in COLLECTION_TYPES:
        return COLLECTION_TYPES[name](join_items(plain, *details))
    if name in text_types():
        return text_types()[name][2](plain)
    return join_instance(plain, *types)


def join_items(items: Iterable[Any], types: list[Any]) -> list[Any]:
    following = itertools.cycle(types)
    return [join_value(it, next(following)) for it in items]


def join_instance(
    plain: Any, family: str, name: str, types: Any, checksum: int = 0, unset: Iterable[str] = ()
) -> Any:
    try:
        kind = loaded_class(name)
    except KeyError:
        raise TypeError(f"class {name} no longer exists or is not imported") from None
    if not family or class_family(kind) != family:
        raise TypeError(f"class {name} is no longer of the kind {family!r}")
    content = join_value(plain, types)
    if family in ("enum", "url"):
        return kind(content)
    if fields_checksum(kind) != checksum:
        raise TypeError(f"the fields of the class {name} have changed")
    if family == "model":
        return kind.model_construct(_fields_set=content.keys() - unset, **content)
    if family == "namedtuple":
        return tuple.__new__(kind, content)
    value = object.__new__(kind)
    for field, item in content.items():
        if field in kind.__dataclass_fields__:
            object.__setattr__(value, field, item)
        else:
            vars(value)[field] = item
    return value
