"""A request's address, which decides whether it follows a stored redirect and may get a replay.

See crates/operations/idempotency-header.toml for the rules.
"""

from __future__ import annotations

import hashlib
import re
from functools import cached_property
from urllib.parse import unquote, urljoin

from ..generated import header as rules
from .recorder import Message
from .stored import Headers, decode, decode_headers, netstrings, value_of


def groups(pattern: str, text: str) -> list[str]:
    """Returns the capture groups of a pattern that matches every string."""
    return list(found.groups("")) if (found := re.match(pattern, text, re.S)) else []


def unescape(text: str) -> str:
    return unquote(text, "latin-1")


def host_name(authority: str) -> str:
    name = groups(rules.AUTHORITY_PATTERN, authority)[0].removesuffix(".")
    return "" if re.match(rules.ADDRESS_PATTERN, name) else name


class Address:
    """The URL that the client requested, as far as the app can see it."""

    def __init__(self, scope: Message, path: bytes, body: bytes) -> None:
        self._headers = decode_headers(scope["headers"])
        self._path, self._body = path.decode("latin-1"), body
        self._query: str = scope.get("query_string", b"").decode("latin-1")
        self._scheme: str = scope.get("scheme") or "http"

    def _reported(self, pattern: str) -> list[str]:
        lines = (f"{name}:{value}".lower() for name, value in self._headers)
        return sorted(it[1] or "https" for line in lines if (it := re.match(pattern, line)))

    @cached_property
    def _schemes(self) -> list[str]:
        return self._reported(rules.SCHEME_PATTERN) or [self._scheme]

    @cached_property
    def _host(self) -> str:
        own = value_of(self._headers, "host").lower()
        return min(self._reported(rules.HOST_PATTERN), default=own)

    @cached_property
    def hosts(self) -> list[str]:
        """The stored hosts that this request matches. Its own response is stored with the first."""
        name = own = host_name(value_of(self._headers, "host").lower())
        kinds = ["direct", "forwarded"]
        if forwarded := self._reported(rules.HOST_PATTERN):
            name = ",".join(sorted(set(map(host_name, forwarded))))
            kinds = ["forwarded"] if "." in own and own != name else ["forwarded", "direct"]
        return [hashlib.sha256(f"{it} {name}".encode("latin-1")).hexdigest() for it in kinds]

    @cached_property
    def _mark(self) -> str:
        host = ":".join(filter(None, groups(rules.AUTHORITY_PATTERN, self._host)))
        parts = (it.encode("latin-1") for it in (",".join(self._schemes), host, self._query))
        return " ".join(hashlib.sha256(it).hexdigest() for it in (self._body, netstrings(*parts)))

    def mark(self, status: int, headers: Headers) -> Headers:
        """Returns a header to store with a redirect that changes only the scheme, host or query. It
        identifies this request, because the request that follows the redirect has the same id."""
        if status not in rules.REDIRECT_STATUSES:
            return []
        scheme, host, path, query = groups(rules.LOCATION_PATTERN, value_of(headers, "location"))
        if not (host or path or query):
            return []
        if not path.startswith("/"):
            path = "/" if host else urljoin("http://h" + self._path, path and f"./{path}")[8:]
        own, other = (groups(rules.AUTHORITY_PATTERN, it.lower()) for it in (self._host, host))
        is_elsewhere = (
            query[1:] != self._query
            or (host and own != other)
            or (scheme and set(self._schemes) != {scheme.lower()})
        )
        is_marked = is_elsewhere and unescape(path).endswith(unescape(self._path))
        return [(rules.REDIRECT_HEADER, self._mark)] if is_marked else []

    def onward_location(self, stored: object) -> str | None:
        """Returns the Location of a marked redirect stored for the same body at a different URL."""
        if not re.match(rules.REDIRECT_PATTERN, str(stored)):
            return None
        headers = decode(stored, "")[1]
        mark = value_of(headers, rules.REDIRECT_HEADER)
        is_onward = mark != self._mark and mark.split(" ")[0] == self._mark.split(" ")[0]
        return value_of(headers, "location") if is_onward else None

    def is_at(self, location: str) -> bool:
        _, host, _, query = groups(rules.LOCATION_PATTERN, location)
        name, port = groups(rules.AUTHORITY_PATTERN, host.lower())
        own_name, own_port = groups(rules.AUTHORITY_PATTERN, self._host)
        is_host = name == own_name and (port == own_port or not port or not own_port)
        return (is_host or not host) and unescape(query[1:]) == unescape(self._query)
