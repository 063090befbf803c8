"""A minimal HTTP/1.1 client on non-blocking sockets, for gateway requests. `http.client` would need
a thread for each concurrent request."""

from __future__ import annotations

import contextlib
import errno
import os
import re
import socket
import sys
import threading
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from .steps import Signal, Steps, Wait
from .system import WINDOWS, now

if TYPE_CHECKING:
    import ssl

MAX_RESPONSE_BYTES = 64 << 20  # the maximum response size, in bytes
DNS_CACHE_TTL = 30.0  # seconds that DNS results are cached
NOT_A_GATEWAY = "the response is not from a leasehold gateway"
CLIENT_CERTIFICATE_ALERT = r"alert (certificate \w+|\w+ certificate|unknown ca|access denied)"
#: What to do about a server's certificate, by OpenSSL's verification code.
CERTIFICATE_ADVICE = {
    **dict.fromkeys((9, 10), "Renew it, or check this machine's clock."),
    **dict.fromkeys((62, 64), "Connect with a name from the certificate, or reissue it."),
}


class NoAnswer(Exception):
    """No response arrived, but the gateway may have received the request."""


class Unreachable(NoAnswer):
    """The connection failed, so the gateway did not receive the request."""


class BadCertificate(Unreachable):
    """One side rejected the other's certificate."""


def check_certificate(error: OSError) -> None:
    """Raises BadCertificate if a certificate caused this error."""
    if code := getattr(error, "verify_code", None):
        why = getattr(error, "verify_message", "").rstrip(".")
        advice = CERTIFICATE_ADVICE.get(code, "Specify its CA with `?ca=` or `tls`.")
        raise BadCertificate(f"the server's certificate is not trusted ({why}). {advice}") from None
    if alert := re.search(CLIENT_CERTIFICATE_ALERT, str(error)):
        message = f"the server requires a valid client certificate ({alert[0]})"
        raise BadCertificate(f"{message}. Specify `?cert=` and `?key=`, or `tls`.") from None


def from_system(error: OSError) -> str:
    """Formats an OS error. One without an errno is re-raised, because it comes from the
    application's signal handler, such as its own TimeoutError."""
    if error.errno is None:
        raise error
    return f"{type(error).__name__}: {error}"


class Host:
    """Resolves a host name. The lookup blocks, so it runs on a separate thread."""

    def __init__(self, name: str, port: int) -> None:
        self.name, self.port = name, port
        self.found: list[Any] = []
        self._last_error = "the DNS lookup did not finish in time"
        self._lookup: tuple[float, Signal] | None = None

    def _resolve(self, done: Signal, flags: int = 0) -> None:
        try:
            self.found = socket.getaddrinfo(self.name, self.port, 0, socket.SOCK_STREAM, 0, flags)
        except (socket.gaierror, UnicodeError) as error:
            self._last_error = f"{type(error).__name__}: {error}"
        finally:
            done.set()

    def addresses(self, until: float) -> Steps[list[Any]]:
        lookup = self._lookup
        if lookup is None or (
            lookup[1].is_set and (not self.found or now() > lookup[0] + DNS_CACHE_TTL)
        ):
            self._lookup = lookup = (now(), Signal())
            if ":" in self.name or self.name.replace(".", "").isdigit():
                self._resolve(lookup[1], socket.AI_NUMERICHOST)
            else:
                try:
                    threading.Thread(target=self._resolve, args=(lookup[1],), daemon=True).start()
                except RuntimeError:  # the program is exiting
                    self._resolve(lookup[1])
        if not lookup[1].is_set:
            # Fall back to the cached addresses if DNS is slow.
            yield Wait(min(until, now() + 0.1) if self.found else until, signal=lookup[1])
        if not self.found:
            raise Unreachable(self._last_error)
        return self.found

    def invalidate(self) -> None:
        """Forces a new lookup, because the host may have moved."""
        if self._lookup is not None and self._lookup[1].is_set:
            self._lookup = None


class Connection:
    """An HTTP connection whose reads raise NoAnswer once `until` has passed."""

    def __init__(self, sock: socket.socket) -> None:
        self.sock, self.until, self.used = sock, 0.0, now()
        self.is_reusable = self.is_half_closed = self.has_version = False
        self._read = bytearray()
        self._left: int | None = None  # body bytes left. None reads until the connection closes
        self._is_chunked = False
        self._taken: bytearray | None = None  # what `read_response` has read so far
        CONNECTIONS.add(self)

    def close(self) -> None:
        self.sock.close()

    __del__ = close

    def _try(self, call: Callable[..., Any], *arguments: Any, writes: bool = False) -> Any:
        """Returns a socket call's result, or a `Wait` if it would block."""
        try:
            return call(*arguments)
        except BlockingIOError:
            return Wait(self.until, self.sock, writes)
        except OSError as error:
            tls = sys.modules.get("ssl")
            if tls and isinstance(error, (tls.SSLWantReadError, tls.SSLWantWriteError)):
                return Wait(self.until, self.sock, isinstance(error, tls.SSLWantWriteError))
            check_certificate(error)
            raise NoAnswer(from_system(error)) from None

    def _do(self, call: Callable[..., Any], *arguments: Any, writes: bool = False) -> Steps[Any]:
        while isinstance(result := self._try(call, *arguments, writes=writes), Wait):
            if not (yield result):
                raise NoAnswer("timed out")
        return result

    def handshake(self, tls: ssl.SSLContext, name: str) -> Steps[None]:
        wrap = tls.wrap_socket
        self.sock = self._try(
            lambda: wrap(self.sock, server_hostname=name, do_handshake_on_connect=False)
        )
        yield from self._do(self.sock.do_handshake)

    def is_idle(self) -> bool:
        """Whether the peer has neither closed the connection nor sent anything."""
        try:
            return isinstance(self._try(self.sock.recv, 1), Wait)
        except NoAnswer:
            return False

    def half_close(self) -> None:
        """Half-closes the connection, which aborts the gateway's wait. A response can still arrive.
        """
        self.is_half_closed = True
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self.sock, socket.SHUT_WR)  # the TLS method would drop TLS

    def send(self, data: bytes) -> Steps[None]:
        try:
            while data:
                data = data[(yield from self._do(self.sock.send, data, writes=True)) :]
        except NoAnswer:
            self.has_response()  # with TLS 1.3, only a read shows a rejected client certificate
            raise

    def has_response(self) -> bool:
        """Whether response data has arrived, as opposed to TLS protocol messages."""
        got = self._try(self.sock.recv, 65536)
        if not isinstance(got, Wait):
            self._read += got
        return not isinstance(got, Wait)

    def _more(self, may_end: bool = False) -> Steps[bool]:
        got = yield from self._do(self.sock.recv, 65536)
        self._read += got
        if len(self._read) > MAX_RESPONSE_BYTES:
            raise NoAnswer("the response has an invalid length")
        if not got and not may_end:
            raise NoAnswer("the connection was closed")
        return bool(got)

    def _take(self, count: int) -> bytes:
        taken = bytes(self._read[:count])
        del self._read[:count]
        if self._taken is not None:
            self._taken += taken
        return taken

    def _up_to(self, mark: bytes) -> Steps[bytes]:
        while (at := self._read.find(mark)) < 0:
            yield from self._more()
        return self._take(at + len(mark))[:at]

    def head(self) -> Steps[int]:
        """Reads the response headers, and returns the status."""
        status = 100
        while 100 <= status < 200:
            first, *lines = (yield from self._up_to(b"\r\n\r\n")).lower().split(b"\r\n")
            if not first.startswith(b"http/1."):
                raise NoAnswer(NOT_A_GATEWAY)
            status = whole_number(first[9:12], 10)
        fields = {name: rest.strip() for name, _, rest in (it.partition(b":") for it in lines)}
        self.has_version = b"leasehold-version" in fields
        self._is_chunked = b"chunked" in fields.get(b"transfer-encoding", b"")
        length = fields.get(b"content-length")
        self._left = None if length is None else whole_number(length, 10)
        stays = first.startswith(b"http/1.1") and b"close" not in fields.get(b"connection", b"")
        self.is_reusable = stays and (self._is_chunked or length is not None)
        return status

    def read_chunk(self) -> Steps[bytes]:
        """Reads the next piece of the body, which is empty at the end."""
        if self._is_chunked:
            # Consume only whole chunks, so that a stream can resume after a cancellation.
            while (at := self._read.find(b"\r\n")) < 0:
                yield from self._more()
            count = whole_number(bytes(self._read[:at]).partition(b";")[0], 16)
            while len(self._read) < at + count + 4:
                yield from self._more()
            return self._take(at + count + 4)[at + 2 : -2]
        if self._left == 0 or not (self._read or (yield from self._more(self._left is None))):
            return b""
        taken = self._take(len(self._read) if self._left is None else self._left)
        self._left = None if self._left is None else self._left - len(taken)
        return taken

    def body(self) -> Steps[bytes]:
        content = bytearray()
        while chunk := (yield from self.read_chunk()):
            content += chunk
            if len(content) > MAX_RESPONSE_BYTES:
                raise NoAnswer("the response has an invalid length")
        self.is_reusable &= not self._read and not self.is_half_closed
        return bytes(content)

    def read_response(self) -> Steps[tuple[int, bytes]]:
        """Reads a response's status and body. It can be called again after an interruption."""
        self._read[:0], self._taken = self._taken or b"", bytearray()
        response = (yield from self.head()), (yield from self.body())
        self._taken = None
        return response


def whole_number(text: bytes, base: int) -> int:
    with contextlib.suppress(ValueError):
        if 0 <= (number := int(text[:32], base)) <= MAX_RESPONSE_BYTES:
            return number
    raise NoAnswer(NOT_A_GATEWAY)


def connect(host: Host, tls: ssl.SSLContext | None, until: float) -> Steps[Connection]:
    addresses, failure = (yield from host.addresses(until)), ""
    rejection: BadCertificate | None = None
    for place, (family, kind, protocol, _, address) in enumerate(addresses):
        try:
            connection = Connection(socket.socket(family, kind, protocol))
            sock, connection.until = connection.sock, until
            sock.setblocking(False)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            code = sock.connect_ex(address)
        except OSError as error:
            failure = from_system(error)
            continue
        if code in (errno.EINPROGRESS, errno.EWOULDBLOCK):
            share = (until - now()) / (len(addresses) - place)
            is_done = yield Wait(now() + share, sock, True)
            code = (
                sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) if is_done else errno.ETIMEDOUT
            )
        try:
            if code != 0:
                # The Windows C library has no messages for socket errors.
                raise NoAnswer(errno.errorcode.get(code, code) if WINDOWS else os.strerror(code))
            if tls is not None:
                yield from connection.handshake(tls, host.name)
            return connection
        except NoAnswer as error:
            connection.close()
            failure = str(error)
            rejection = error if isinstance(error, BadCertificate) else rejection
    host.invalidate()
    raise rejection or Unreachable(failure)


CONNECTIONS: weakref.WeakSet[Connection] = weakref.WeakSet()


def close_inherited() -> None:
    """Closes a child's inherited sockets, which would hide the parent's crash from the gateway."""
    for connection in list(CONNECTIONS):
        connection.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=close_inherited)
