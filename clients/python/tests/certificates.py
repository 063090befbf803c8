"""Certificate errors, with real gateways."""

from __future__ import annotations

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from leasehold_client import Denied, Unavailable

from tests.site import STALL, kept_port, patient, until

FOLDER = pathlib.Path(os.environ["CERTIFICATES"])
CA = f"ca={FOLDER}/ca.pem"


class CertificatesTest(unittest.TestCase):
    def gateway(self, name: str, *options: str, port: int = 0) -> tuple[str, subprocess.Popen[str]]:
        host = f"127.0.0.1:{port or kept_port()}"
        command = ["setpriv", "--pdeathsig", "KILL", os.environ["LEASEHOLD"], "serve", "--no-auth"]
        command += ["--store", os.environ["STORE"], "--listen", host, *options]
        command += ["--tls-cert", f"{FOLDER}/{name}.pem", "--tls-key", f"{FOLDER}/{name}.key"]
        process = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        self.assertTrue(any("at https://" in line for line in process.stderr))
        return host, process

    def test_each_call_is_denied_with_advice(self) -> None:
        host = self.gateway("server", "--tls-client-ca", f"{FOLDER}/wrong-ca.pem")[0]
        identity = f"cert={FOLDER}/client.pem&key={FOLDER}/client.key"
        for address, advice in (
            (host, r"Specify its CA with `\?ca=`"),
            (f"{host},127.0.0.1:{kept_port()}", "Specify its CA"),
            (f"{host}?{CA}", r"`\?cert=`"),
            (f"{host}?{CA}&{identity}", r"`\?cert=`"),
            (f"{self.gateway('misnamed')[0]}?{CA}", "a name from the certificate"),
            (f"{self.gateway('expired')[0]}?{CA}", "clock"),
        ):
            with self.subTest(address):
                client = patient(f"https://{address}")
                self.assertRaisesRegex(Denied, advice, client.take, "k", "9/s", away="open")
                self.assertRaisesRegex(Denied, advice, client.acquire, "k")
                self.assertRaisesRegex(Denied, advice, next, client.events("k"))

    def test_requests_and_renewals_fail_over(self) -> None:
        bad, good = self.gateway("misnamed")[0], self.gateway("server")[0]
        self.assertTrue(patient(f"https://{bad},{good}?{CA}").acquire("failover").release())
        first, process = self.gateway("server")
        held = patient(f"https://{first},{bad},{good}?{CA}").acquire("renewed", ttl=3 * STALL)
        process.kill()
        until(lambda: held.remaining() < 2.2 * STALL)
        until(lambda: not 0 < held.remaining() < 2.2 * STALL)
        self.assertTrue(held.release())

    def test_rotating_credentials_never_fail_open(self) -> None:
        folder = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, folder)
        (folder / "token").write_text("token")
        host, process = self.gateway("server", port=(port := kept_port()))
        client = patient(f"https://{host}?{CA}&credentials_file={folder}/token")
        client.jobs()
        process.kill()
        process.wait()
        self.gateway("expired", port=port)
        self.assertRaisesRegex(Unavailable, "clock", client.take, "k", "9/s", away="open")
