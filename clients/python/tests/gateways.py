"""Gateways that are away or refuse, and their proxies."""

import os
import pathlib
import socketserver
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler
from unittest import mock

from leasehold_client import Client, Error
from tests.site import PATIENCE, Meddling, SiteTest, clock_ahead


class NoJobs(BaseHTTPRequestHandler):
    """Answers that there are no jobs."""

    def do_GET(self):
        # Version 1.0 says that the connection ends, as it does.
        self.wfile.write(b'HTTP/1.0 200 OK\r\nContent-Length: 11\r\n\r\n{"jobs":[]}')

    def log_message(self, *_):
        pass


class GatewaysTest(SiteTest):
    def test_a_gateway_that_refuses_does_not_replace_another(self):
        client = Client(self.gateways[0].address, self.gateways[1].address + "/none")
        self.gateways[0].kill()
        with self.assertRaises(Error) as caught:
            client.jobs()
        self.assertEqual(caught.exception.status, 404)
        self.gateways[0].restart()
        client.jobs()

    def test_a_gateway_that_cannot_be_reached_is_told_once(self):
        self.gateways[0].kill()
        with self.assertLogs("leasehold") as logged:
            once = (lambda: self.first.acquire("k", wait=0), lambda: self.first.leader("k"))
            for ask in (*once, self.first.jobs):
                with self.assertRaises(Error):
                    ask()
            self.assertEqual(logged.output, [], "the error tells it")
            for _ in range(2):
                with self.assertRaises(Error):
                    self.first.acquire("k", wait=1)
        self.assertEqual(len(logged.output), 1)
        self.assertIn("no response from 127.0.0.1:", logged.output[0])
        with self.assertLogs("leasehold") as logged:
            threading.Thread(target=next, args=(self.first.events("k"),), daemon=True).start()
            while not logged.output:
                time.sleep(0.01)
        self.assertIn("event stream from 127.0.0.1:", logged.output[0])

    def test_a_release_is_repeated_after_an_outage(self) -> None:
        held = self.first.acquire("repeated", ttl=3600.0)
        self.gateways[0].kill()
        with self.assertLogs("leasehold") as logged:
            held.release()
            self.gateways[0].restart()
            self.second.acquire("repeated", wait=20).release()
        self.assertIn("the release of 'repeated'", "".join(logged.output))

    def test_another_program_is_not_taken_for_a_gateway(self):
        other = socketserver.TCPServer(("127.0.0.1", 0), NoJobs)
        self.addCleanup(other.server_close)
        threading.Thread(target=other.serve_forever, daemon=True).start()
        self.addCleanup(other.shutdown)
        addresses = (f"http://127.0.0.1:{other.server_address[1]}", self.addresses[0])
        self.assertIsNone(Client(*addresses).leader("k"))
        self.assertEqual(next(Client(*addresses).events("k"))["event"], "free")

    def test_a_proxy_without_connections_is_outlasted(self):
        answers = [(500, {}), (200, {"allowed": True, "limit": 1, "remaining": 0})]
        answers[1][1].update(retry_after_ms=0, reset_after_ms=1000)

        class Proxied(Meddling):
            def _send(self, *_):
                return answers.pop(0)

        self.assertTrue(Proxied("http://proxy").take("k", "1/s", wait=PATIENCE))

    def test_a_proxy_may_want_a_certificate_of_the_client(self):
        folder = pathlib.Path(os.environ["CERTIFICATES"])
        wanted = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=folder / "ca.pem")
        wanted.verify_mode = ssl.CERT_REQUIRED
        wanted.load_cert_chain(folder / "server.pem", folder / "server.key")
        proxy = socketserver.TCPServer(("127.0.0.1", 0), NoJobs)
        self.addCleanup(proxy.server_close)
        proxy.socket = wanted.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        address = f"https://127.0.0.1:{proxy.server_address[1]}"
        tls = ssl.create_default_context(cafile=folder / "ca.pem")
        with self.assertRaises(Error):
            Client(address, tls=tls).jobs()
        tls.load_cert_chain(folder / "client.pem", folder / "client.key")
        self.assertEqual(Client(address, tls=tls).jobs(), [])
        # Each request read the certificates of the system again.
        with mock.patch("ssl.create_default_context", return_value=tls) as reading:
            client = Client(address)
            for _ in range(2):
                client.jobs()
        reading.assert_called_once()

    def test_the_next_gateway_gets_the_rest_of_the_wait(self):
        waits = []

        class Slow(Meddling):
            def _send(self, _, path, body, *others):
                if not body.get("place"):
                    return 202, {"place": "p", "held": True}  # also for the release
                waits.append(body["wait_ms"])
                if len(waits) == 1:
                    raise TimeoutError
                return 422, {}

        # The answer of each gateway takes 2 s.
        with clock_ahead(lambda: 2.0 * len(waits)):
            with self.assertRaises(Error):
                Slow(*self.addresses).acquire("k")
        self.assertGreater(waits[0], 4_000)
        self.assertLessEqual(waits[1], 3_000)

    def test_a_lock_is_released_after_a_refusal(self):
        refusals = [(401, {"detail": "the file of the tokens is being replaced"})]

        class Refused(Meddling):
            def _send(self, gateway, path, *others):
                if path.endswith("/release") and refusals:
                    return refusals.pop()
                return super()._send(gateway, path, *others)

        self.assertTrue(Refused(self.gateways[0].address).acquire("k").release())
        self.second.acquire("k", wait=0).release()

    def test_a_refused_renewal_is_told_once(self):
        class Refused(Meddling):
            def _send(self, gateway, path, *others):
                if path == "renew":
                    return 401, {"detail": "no such token"}
                return super()._send(gateway, path, *others)

        with self.assertLogs("leasehold") as logged:
            held = Refused(self.gateways[0].address).acquire("unrenewed", ttl=6.0)
            self.assertTrue(held.lost.wait(PATIENCE))
        self.assertEqual(len(logged.output), 1)
        self.assertIn("no such token", logged.output[0])
