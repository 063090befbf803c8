"""The stored form of a response, which the middleware of Node and Go shares."""

from __future__ import annotations

import gzip
import re
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterable

from ..generated import header as rules
from ..generated.constants import MAX_RESULT_BYTES

Headers = list[tuple[str, str]]
Response = tuple[int, Headers, bytes]


def decode_headers(raw: Iterable[tuple[bytes, bytes]]) -> Headers:
    return [(name.decode("latin-1").lower(), value.decode("latin-1")) for name, value in raw]


def value_of(headers: Headers, name: str) -> str:
    return ", ".join(value for own, value in headers if own == name)


def netstrings(*parts: bytes) -> bytes:
    return b"".join(b"%d:%b," % (len(part), part) for part in parts)


def only_location(headers: Headers) -> Headers:
    return [it for it in headers if it[0] == "location"]


def encode(status: int, headers: Headers, body: bytes) -> str:
    def text(kept: Headers, content: str) -> str:
        lines = "".join(f"{name}:{value}\n" for name, value in kept).encode("latin-1")
        return f"{rules.STORED_FORMAT} {status} {b64encode(lines).decode()} {content}"

    texts = text(headers, b64encode(body).decode()), text(only_location(headers), "-")
    return next((it for it in texts if len(f'"{it}"') <= MAX_RESULT_BYTES), text([], "-"))


def decode(stored: object, accepted: str) -> Response:
    """The response for a client with this Accept-Encoding."""
    if not (parts := re.match(rules.STORED_PATTERN, str(stored))):
        return rules.OUTCOME_UNKNOWN
    try:
        status = int(parts[1])
        headers = re.findall("(.+?):(.*)\n", b64decode(parts[2]).decode("latin-1"))
        coding = value_of(headers, "content-encoding").lower()
        items = [re.match(rules.ACCEPTED_PATTERN, it) for it in accepted.lower().split(",")]
        if parts[3] != "-" and coding in ["", "identity", *(it[1] for it in items if it)]:
            return status, headers, b64decode(parts[3])
        if parts[3] != "-" and coding == "gzip":
            plain = [it for it in headers if it[0] != "content-encoding"]
            return status, plain, gzip.decompress(b64decode(parts[3]))
    except (ValueError, OSError, EOFError, zlib.error):
        return rules.OUTCOME_UNKNOWN
    return status, [*only_location(headers), (rules.OMITTED_HEADER, "true")], b""
