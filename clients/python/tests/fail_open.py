"""A rate limiter that fails open, with gateways whose store is unavailable or rejects them."""

from __future__ import annotations

import json
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from leasehold_client import Client, Denied, Unavailable

REJECTED = (502, {"type": "/problems#store-failed", "detail": "wrong password"})
OUTAGE = (503, {"type": "/problems#store-away", "detail": "connection refused"})
ROTATING = (503, {**OUTAGE[1], "reason": "login-rejected"})


class Gateway(BaseHTTPRequestHandler):
    server: Any

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, problem = self.server.response
        self.wfile.write(f"HTTP/1.0 {status} x\r\n\r\n{json.dumps(problem)}".encode())


class FailOpenTest(unittest.TestCase):
    def client(self, *responses: tuple[int, dict[str, str]]) -> Client:
        addresses = []
        for response in responses:
            server: Any = ThreadingHTTPServer(("127.0.0.1", 0), Gateway)
            server.response = response
            self.addCleanup(server.server_close)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.addCleanup(server.shutdown)
            addresses.append(f"http://127.0.0.1:{server.server_port}")
        return Client(*addresses)

    def test_a_rejected_login_admits_no_call(self) -> None:
        for client in (self.client(REJECTED), self.client(REJECTED, OUTAGE)):
            for wait in (0, None):
                self.assertRaises(Denied, client.take, "k", "9/s", away="open", wait=wait)
        rotating = self.client(ROTATING, OUTAGE)
        self.assertRaises(Unavailable, rotating.take, "k", "9/s", away="open")

    def test_an_outage_is_decided_locally(self) -> None:
        with self.assertLogs("leasehold"):
            self.assertTrue(self.client(OUTAGE).decide("k", "9/s", away="open").alone)
