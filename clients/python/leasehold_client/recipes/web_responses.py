"""Stores the response that a Flask, Django or Starlette view returns as an idempotent result."""

from __future__ import annotations

import contextlib
import sys
from typing import Any

#: The module and name of each framework's base class, which a replay returns.
RESPONSE_CLASSES = {
    "werkzeug": ("werkzeug.wrappers", "Response"),
    "django": ("django.http", "HttpResponse"),
    "starlette": ("starlette.responses", "Response"),
}


def web_framework_of(value: object) -> str | None:
    for framework, (module, name) in RESPONSE_CLASSES.items():
        if issubclass(type(value), getattr(sys.modules.get(module), name, ())):
            return framework
    return None


def split_response(framework: str, response: Any) -> list[Any]:
    """Returns the status, headers and body. Cookies are omitted, because they may be secret."""
    if framework == "werkzeug":
        body = None if response.is_streamed else response.get_data()
    elif framework == "django":
        body = response.content if getattr(response, "is_rendered", True) else None
    else:
        body = bytes(response.body) if hasattr(response, "body") else None
    if body is None:
        raise TypeError(
            "the response is streamed or not rendered yet. Make an inner function idempotent, as "
            "in `return Response(charge(order_id))`"
        )
    with contextlib.suppress(UnicodeDecodeError):  # text is shorter than Base64
        body = body.decode()
    items = response.headers.items()
    headers = [[str(name), str(it)] for name, it in items if name.lower() != "set-cookie"]
    return [int(response.status_code), headers, body]


def join_response(framework: str, status: int, headers: list[list[str]], body: str | bytes) -> Any:
    module, name = RESPONSE_CLASSES[framework]
    response = getattr(sys.modules[module], name)(body.encode() if isinstance(body, str) else body)
    response.status_code = status
    for header in list(response.headers.keys()):
        del response.headers[header]
    for header, value in headers:
        if framework == "werkzeug":
            response.headers.add(header, value)
        elif framework == "django":
            response.headers[header] = value
        else:
            response.headers.append(header, value)
    return response
