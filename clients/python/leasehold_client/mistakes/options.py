"""Builds errors with suggestions for an unknown option or method.

A TypeError is raised only where Python would raise its own. An earlier check would reject the
options that a subclass adds, and blocks or decorated functions that are never used.
"""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable, Iterable
from types import CodeType, FrameType, FunctionType
from typing import Any, NoReturn, TypeVar

Class = TypeVar("Class", bound=type)

#: The client's methods that take options, by name.
METHODS: dict[str, FunctionType] = {}
#: The code that passes `**options` on, and the name of the method that it belongs to.
FORWARDERS: dict[CodeType, str] = {}
#: Each hint has the option names that other libraries use, a method or supported option that makes
#: the hint apply, and the advice.
OPTION_HINTS = [
    ("timeout blocking_timeout acquire_timeout", "wait", "Use `wait` to limit the wait."),
    ("timeout blocking", "mutex", "Pass it to the mutex's `acquire`."),
    ("timeout", "ttl", "If you mean redis-py's `timeout`, the lock's expiry, use `ttl`."),
    ("timeout socket_timeout", "response_timeout", "Use `response_timeout`."),
    ("blocking block nowait", "wait", "Use `wait=0` to try once, or `wait=None` to wait forever."),
    ("expire expires expiry lease", "ttl", "Use `ttl`."),
    ("tz timezone tzinfo", "zone", 'Use `zone`, such as zone="Europe/Paris".'),
    ("host port db url password", "token", 'Pass a URL, as in Client("redis://localhost:6379").'),
    ("reentrant", "ttl", "Only `lock` and `locked` can be reentrant."),
]
METHOD_HINTS = {
    "try_lock": "Use `with client.lock(key, wait=0):` and catch NotAcquired, or "
    "`if held := client.try_acquire(key):` followed by `with held:`.",
    "job": "Use `client.run_job(key, work, every=…)`, or decorate with `@client.once(key, …)`.",
    **dict.fromkeys(
        ("extend", "reacquire", "refresh", "renew"),
        "Remove the call, because a lock is renewed automatically until it is released. Use "
        "`held.check()` to verify that it is still held.",
    ),
}


def unknown_attribute(owner: object, name: str) -> NoReturn:
    """A `__getattr__` that adds advice for the methods that people expect."""
    message = f"{type(owner).__name__!r} object has no attribute {name!r}"
    raise AttributeError(f"{message}. {METHOD_HINTS[name]}" if name in METHOD_HINTS else message)


def supported_options(call: str) -> list[str]:
    method = METHODS[call]
    names = set(method.__kwdefaults__ or ())
    if unpacked := method.__annotations__.get("options", "")[len("Unpack[") : -1]:
        names.update(method.__globals__[unpacked].__annotations__)
    # `LockOptions` is shared by calls that each reject a few of its members.
    names -= {"newest", "sequence", "detached"} if "_all" in call else set()
    return sorted(names - {"cancel"} if call.endswith("_async") else names)


def unknown_option(call: str, unknown: Iterable[str]) -> TypeError:
    """Builds the error. `call` is replaced by the outermost method that forwarded the option.
    Finding that method on the stack is slow, but costs a successful call nothing."""
    import difflib

    option = min(unknown)
    frame: FrameType | None = sys._getframe()
    while frame is not None:
        if (outer := FORWARDERS.get(frame.f_code)) and option not in supported_options(outer):
            if any(type(it) is dict and option in it for it in frame.f_locals.values()):
                call = outer
        frame = frame.f_back
    supported = supported_options(call)
    advice = [
        text for of, it, text in OPTION_HINTS if option in of.split() and it in (call, *supported)
    ]
    similar = [f"Did you mean `{it}`?" for it in difflib.get_close_matches(option, supported, 1)]
    name = "Client" if call == "__init__" else call
    text = [f"{name}() got an unexpected keyword argument {option!r}.", *(advice or similar)]
    return TypeError(f"{' '.join(text)} Supported options: {', '.join(supported)}")


def explained(method: FunctionType) -> Callable[..., Any]:
    """Wraps a method that names each of its options. Adding `**options` to the method instead would
    keep type checkers and mocks from rejecting a wrong option."""
    code = method.__code__

    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> Any:
        try:
            return method(*arguments, **options)
        except TypeError:
            known = code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]
            if unknown := options.keys() - known:
                raise unknown_option(code.co_name, unknown) from None
            raise

    return call


def explains_options(cls: Class) -> Class:
    """A class decorator that registers every method that takes options."""
    for name, member in list(vars(cls).items()):
        if type(method := getattr(member, "__func__", member)) is not FunctionType:
            continue
        if "options" in method.__annotations__:
            METHODS[name] = method
            codes = (method.__code__, *method.__code__.co_consts)  # a decorator's inner functions
            FORWARDERS.update({it: name for it in codes if isinstance(it, CodeType)})
        elif method.__kwdefaults__ and not name.endswith("_async"):  # these must stay coroutines
            METHODS[name], wrapper = method, explained(method)
            setattr(cls, name, wrapper if member is method else classmethod(wrapper))
    return cls
