"""A reverse proxy in front of a gateway. A scenario replaces its `rule` to inject faults."""

import contextlib
import http.client
import http.server
import json
import socket
import threading
import time

CLAIMS = ("acquire", "acquire-any", "campaign", "begin")


class Request:
    def __init__(self, proxy, path, body):
        self.proxy, self.path, self.body = proxy, path, body
        self.verb = path.rpartition("/")[2]

    def shorten_wait(self):
        """Has the effect of a gateway with `--longest-wait 1s`."""
        fields = json.loads(self.body or "{}")
        if fields.get("wait_ms", 0) > 1000:
            self.body = json.dumps({**fields, "wait_ms": 1000})
        return self

    def forward(self):
        """Returns the gateway's status and JSON, or None if `Proxy.cut` interrupts it."""
        gateway = http.client.HTTPConnection("127.0.0.1", self.proxy.gateway_port, timeout=90)
        try:
            method, headers = "POST" if self.body else "GET", {"Content-Type": "application/json"}
            gateway.request(method, self.path, self.body, headers)
            self.proxy.open.add(gateway)
            response = gateway.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            self.proxy.open.discard(gateway)
            gateway.close()
        answer = json.loads(body) if body.startswith(b"{") else {}
        self.proxy.log.append((time.time(), self.verb, response.status))
        return response.status, answer


def grant_in(response):
    """The grant in a result of `Request.forward`, if there is one."""
    answer = response[1] if response else {}
    return answer.get("turn") or (answer if "token" in answer else None)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        response = self.server.rule(Request(self.server, self.path, body))
        if response is None:
            self.close_connection = True
            return
        status, answer = response
        text = (answer if isinstance(answer, str) else json.dumps(answer)).encode()
        head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(text)}\r\n\r\n"
        self.wfile.write(head.encode() + text)

    do_GET = do_POST


class Proxy(http.server.ThreadingHTTPServer):
    """`rule` maps a `Request` to a status and a body, or to None to close the connection.

    Like haproxy without `abortonclose`, it does not tell the gateway when a client hangs up."""

    request_queue_size = 128

    def __init__(self, gateway_port, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        self.gateway_port, self.rule, self.open = gateway_port, Request.forward, set()
        #: The time, the last path segment and the status of each response from the gateway.
        self.log = []
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """Clients hang up on delayed responses."""

    def cut(self, response=None):
        """Aborts the open requests, and gives this response to all later ones."""
        self.rule = lambda _: response
        for gateway in list(self.open):
            with contextlib.suppress(OSError, AttributeError):
                gateway.sock.shutdown(socket.SHUT_RDWR)

    def heal(self):
        self.rule = Request.forward

    def close(self):
        self.cut()
        self.shutdown()
        self.server_close()
