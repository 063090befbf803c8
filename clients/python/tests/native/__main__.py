"""Runs the cases and the tests with the native engine, over a Redis server. See check.sh."""

import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from test_leasehold_client import FILES, HERE, run

from tests.site import kept_port

ABOUT_HTTP = (
    "addresses.py",
    "answers.py",
    "certificates.py",
    "fail_open.py",
    "garbage.py",
    "gateways.py",
    "limits.py",
    "resends.py",
    "versions.py",
)


def main():
    files = sorted(HERE.glob("tests/native/[!_]*.py"))
    files += [file for file in FILES if file.name not in ABOUT_HTTP]
    files = [file for file in files if any(part in file.name for part in sys.argv[1:] or [""])]
    port = kept_port()
    with tempfile.TemporaryDirectory() as folder:
        command = ["setpriv", "--pdeathsig", "KILL", "redis-server", "--bind", "127.0.0.1"]
        command += ["--port", str(port), "--save", "", "--dir", folder]
        command += ["--appendonly", "yes", "--appendfsync", "no"]
        server = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        assert any("Ready to accept" in line for line in server.stdout), "Redis did not start"
        store = f"redis://127.0.0.1:{port}/NUMBER?timeout=20s"
        os.environ.update(WAY="native", STORE=store, XDG_CONFIG_HOME=folder)

        def passes(number, file):
            begun, done = time.monotonic(), run(number, file)
            outcome = "ok" if done.returncode == 0 else f"FAILED\n{done.stderr}"
            print(f"{file.name} ({time.monotonic() - begun:.0f} s): {outcome}", flush=True)
            return done.returncode == 0

        with ThreadPoolExecutor(12) as pool:
            passed = list(pool.map(passes, range(len(files)), files))
        server.kill()
    sys.exit(0 if passed and all(passed) else 1)


main()
