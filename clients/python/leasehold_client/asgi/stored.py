"""The stored response format, shared with the Node and Go middleware."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterable
from http import HTTPStatus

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
    return [it for it in headers if it[0] in ("location", rules.REDIRECT_HEADER)]


def encode(status: int, headers: Headers, body: bytes, host: str) -> str:
    """Encodes a response for the store. A body that does not fit is omitted, as is one larger than
    MAX_STORED_BODY, which the recorder has truncated."""

    def text(kept: Headers, content: bytes | None) -> str:
        lines = "".join(f"{name}:{value}\n" for name, value in kept).encode("latin-1")
        encoded = "-" if content is None else b64encode(content).decode()
        whole = f"{rules.STORED_FORMAT} {status} {b64encode(lines).decode()} {encoded} {host}"
        return whole if len(f'"{whole}"') <= MAX_RESULT_BYTES else ""

    if len(body) <= rules.MAX_STORED_BODY and (whole := text(headers, gzip.compress(body))):
        return whole
    return text(only_location(headers), None) or text([], None)


def host_of(stored: object) -> str | None:
    """Returns the hash of the host name that a stored response was sent to, if it has one."""
    return parts[4] if (parts := re.match(rules.STORED_PATTERN, str(stored))) else None


def decompress(data: bytes) -> bytes:
    body = gzip.GzipFile(fileobj=io.BytesIO(data)).read(rules.MAX_DECOMPRESSED_BODY + 1)
    if len(body) > rules.MAX_DECOMPRESSED_BODY:
        raise ValueError("the stored body is too large")
    return body


def decode(stored: object, accepted: str) -> Response:
    """Rebuilds the response for a client whose Accept-Encoding is `accepted`."""
    if not (parts := re.match(rules.STORED_PATTERN, str(stored))):
        return rules.OUTCOME_UNKNOWN
    try:
        status, body = int(parts[1]), b64decode(parts[3])
        body = body if parts[0].startswith(rules.PLAIN_FORMAT) else decompress(body)
        headers = re.findall("(.+?):(.*)\n", b64decode(parts[2]).decode("latin-1"))
        coding = value_of(headers, "content-encoding").lower()
        items = [re.match(rules.ACCEPTED_PATTERN, it) for it in accepted.lower().split(",")]
        if parts[3] != "-" and coding in ["", "identity", *(it[1] for it in items if it)]:
            return status, headers, body
        if parts[3] != "-" and coding == "gzip":
            plain = [it for it in headers if it[0] != "content-encoding"]
            return status, plain, decompress(body)
    except (ValueError, OSError, EOFError, zlib.error):
        return rules.OUTCOME_UNKNOWN
    headers = [*only_location(headers), (rules.OMITTED_HEADER, "true")]
    if status >= HTTPStatus.MULTIPLE_CHOICES:
        return status, headers, b""
    failure, own, problem = rules.RESPONSE_UNAVAILABLE
    return failure, [*own, *headers, (rules.STATUS_HEADER, str(status))], problem
