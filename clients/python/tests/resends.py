"""Requests that are lost, repeated or late, which gateways recognize by their request id."""

from __future__ import annotations

import http.client
import json
import os
import threading
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from leasehold_client import Cancelled, Client, InProgress, NotAcquired, Unavailable

from tests.site import PATIENCE, SiteTest, in_thread, patient, until

#: Returns a status and a body, or None to close the connection. It may forward the request.
Rule = Callable[[Callable[[], Any]], Any]
ONCE: dict[str, Any] = {"ttl": 3600.0, "wait": 0}


class Proxy(BaseHTTPRequestHandler):
    """Applies the server's next rule to each request with an id, and forwards all others."""

    server: Any

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

        def forward() -> tuple[int, bytes]:
            gateway = http.client.HTTPConnection(self.server.target, timeout=PATIENCE)
            gateway.request(self.command, self.path, body, {"Content-Type": "application/json"})
            response = gateway.getresponse()
            result = response.status, response.read()
            gateway.close()
            return result

        fields = json.loads(body or "{}")
        if request_id := fields.get("lock", fields).get("request_id"):
            self.server.ids.append(request_id)
        rules = self.server.rules
        if response := rules.pop(0)(forward) if request_id and rules else forward():
            self.wfile.write(f"HTTP/1.0 {response[0]} x\r\n\r\n".encode() + response[1])

    do_GET = do_POST


def drop(forward: Callable[[], Any]) -> None:
    forward()


def bad_gateway(forward: Callable[[], Any]) -> Any:
    return forward() and (502, b"")


def repeat(forward: Callable[[], Any]) -> Any:
    return forward() and forward()


class ResendsTest(SiteTest):
    def proxy(self, *rules: Rule) -> str:
        server: Any = ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
        server.target, server.rules = self.addresses[0].removeprefix("http://"), list(rules)
        server.ids = self.ids = []
        self.addCleanup(server.server_close)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_a_try_gets_its_own_lost_grant(self) -> None:
        for rule in (drop, bad_gateway, repeat):
            key = rule.__name__
            for call in (
                lambda it, key: it.acquire(key, **ONCE).release(),
                lambda it, key: it.campaign(key, **ONCE).release(),
                lambda it, key: it.acquire_any([key, "other"], **ONCE).release(),
                lambda it, key: it.run_idempotent(f"{key}/id", lambda _: True, **ONCE),
                lambda it, key: it.run_job(f"{key}/job", id, version="1", **ONCE),
            ):
                self.assertTrue(call(patient(self.proxy(rule, rule)), key))
                self.assertEqual(len(set(self.ids)), 1)
            self.second.acquire_all([key, "other"], wait=0).release()
            self.assertEqual(len(self.second.history(f"{key}/job")["runs"]), 1)

    def test_a_holder_with_the_same_name_is_another_client(self) -> None:
        def inside(_: object) -> None:
            client = patient(self.proxy(drop))
            self.assertRaises(InProgress, client.run_idempotent, "twin id", self.fail, **ONCE)

        with self.first.lock("twin"), self.first.begin("twin job", version="1"):
            self.assertRaises(NotAcquired, patient(self.proxy(drop)).acquire, "twin", **ONCE)
            self.assertIsNone(patient(self.proxy(drop)).begin("twin job", version="1", **ONCE))
        self.first.run_idempotent("twin id", inside)

    def test_no_response_at_all_is_an_outage(self) -> None:
        client = patient(self.proxy(*[drop] * 1000))
        with self.assertRaises(Unavailable) as caught:
            client.acquire("unanswered", **ONCE)
        self.assertEqual(self.ids, self.ids[:1] * 4)
        self.assertRegex(self.ids[0], "^[0-9a-f]{32}$")
        with self.assertLogs("leasehold") as logged, self.assertRaises(Unavailable):
            client.acquire("unanswered wait", wait=3)
        for secret in set(self.ids):
            self.assertNotIn(secret, repr([caught.exception, caught.exception.answer, logged]))

    def test_a_rejected_id_is_replaced(self) -> None:
        def problem(status: int, name: str) -> Rule:
            return lambda _: (status, json.dumps({"type": f"/problems#{name}"}).encode())

        patient(self.proxy(problem(410, "lost"))).acquire("ended", **ONCE).release()
        self.assertEqual(len(set(self.ids)), 2)
        patient(self.proxy(problem(409, "held"))).acquire("ended").release()
        self.assertEqual(len(set(self.ids)), 2)
        # An overloaded gateway does not say what became of the first copy.
        client = patient(self.proxy(drop, problem(429, "too-many-waiting")))
        with self.assertLogs("leasehold"):
            self.assertTrue(client.run_job("full", id, version="1", ttl=3600.0, wait=PATIENCE))

    def test_a_late_response_does_not_release_a_hold_in_use(self) -> None:
        may_respond = threading.Event()
        address = self.proxy(lambda forward: (forward(), may_respond.wait(PATIENCE))[0])
        client = Client(address, self.addresses[1], response_timeout=1.0)
        held = client.acquire("in use", **ONCE)
        may_respond.set()
        time.sleep(1.0)  # the time in which a faulty client would release it
        self.assertIsNone(self.second.try_acquire("in use"))
        self.assertTrue(held.release())

    def test_a_copy_that_arrives_after_the_release_is_released(self) -> None:
        may_forward, forwarded = threading.Event(), threading.Event()
        address = self.proxy(lambda it: may_forward.wait(PATIENCE) and (it(), forwarded.set())[0])
        Client(address, self.addresses[1], response_timeout=1.0).acquire("copy", **ONCE).release()
        may_forward.set()
        forwarded.wait(PATIENCE)
        self.second.acquire("copy", wait=PATIENCE / 4).release()

    def test_a_cancelled_wait_leaves_the_queue(self) -> None:
        with self.second.lock("queue"):
            for call, key in ((self.first.acquire, "queue"), (self.first.acquire_any, ["queue"])):
                for delay in (0.0, 0.5):  # in the first request, and in a later one
                    cancel = threading.Event()
                    waiting = in_thread(call, key, ttl=3600.0, cancel=cancel)
                    until(lambda: self.second.inspect("queue")["waiters"])
                    time.sleep(delay)
                    cancel.set()
                    self.assertIsInstance(waiting.exception(PATIENCE), Cancelled)
                    until(lambda: not self.second.inspect("queue")["waiters"])

    def test_a_forked_child_chooses_other_ids(self) -> None:
        client = patient(self.proxy())
        client.acquire("parent").release()
        if (child := os.fork()) == 0:
            try:
                client.acquire("child").release()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        client.acquire("parent").release()
        self.assertEqual(len(set(self.ids)), 3)
