"""The gateways of each case, and their clients."""

import atexit
import contextlib
import math
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest
import urllib.parse
from concurrent.futures import Future
from unittest import mock

from leasehold_client import Client
from leasehold_client.background import BackgroundTask
from leasehold_client.steps import Signal, Wait
from leasehold_client.wire import NoAnswer

PATIENCE = 60.0  # seconds, on a machine that is busy with other tests
STALL = 4.0  # seconds: the response timeout on such a machine
NATIVE = os.environ.get("WAY") == "native"


def gateway_only(test):
    """A test about HTTP itself, which the native way does not have."""
    return None if NATIVE else test


def clock_ahead(seconds):
    """Sets the clock of the client ahead by the result of `seconds`."""
    real = time.clock_gettime
    return mock.patch("time.clock_gettime", lambda clock: real(clock) + seconds())


def program(code, *arguments, **options):
    """Runs another program to its end."""
    command = [sys.executable, "-c", code, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, **options)


def in_thread(call, *arguments, **options):
    future = Future()

    def run():
        try:
            future.set_result(call(*arguments, **options))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def patient(*addresses):
    return Client(*addresses, response_timeout=STALL)


def until(is_so):
    end = time.monotonic() + PATIENCE
    while not is_so():
        assert time.monotonic() < end, "it does not happen"
        time.sleep(0.01)


KEPT = []
atexit.register(lambda: [each.close() for each in KEPT])


def kept_port(host="127.0.0.1"):
    """A free port that the system gives to no other program, as long as this process lives.
    Otherwise the gateway of another test could answer in place of a dead one."""
    KEPT.append(kept := socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET))
    kept.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    kept.bind((host, 0))
    port = kept.getsockname()[1]
    if sys.platform != "linux":  # no server could listen beside this socket
        kept.close()
    return port


class Relay:
    """A relay for TCP in front of a URL. It counts, freezes and refuses."""

    def __init__(self, target, host="127.0.0.1"):
        self.target, self.host, self.port = urllib.parse.urlsplit(target), host, kept_port(host)
        self.said, self.sockets, self.refuses, self.runs = b"", [], False, threading.Event()
        #: Gets each piece of an answer before it is passed on.
        self.on_answer = len
        self.closing = threading.Lock()
        self.restart()
        place = f"[{host}]:{self.port}" if ":" in host else f"{host}:{self.port}"
        self.address = self.target._replace(netloc=place).geturl()

    def restart(self):
        family = socket.AF_INET6 if ":" in self.host else socket.AF_INET
        self.server = socket.create_server((self.host, self.port), family=family)
        self.server.settimeout(0.1)  # only on Linux does `shutdown` interrupt `accept`
        self.is_killed = False
        self.thaw()
        self.acceptor = threading.Thread(target=self._accept, daemon=True)
        self.acceptor.start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while not self.is_killed:
                try:
                    caller = self.server.accept()[0]
                except socket.timeout:
                    continue
                if self.refuses:
                    caller.close()
                    continue
                called = socket.create_connection((self.target.hostname, self.target.port))
                self.sockets += [caller, called]
                for ends in ((caller, called, True), (called, caller, False)):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._pass, args=ends, daemon=True).start()

    def _pass(self, source, target, counts):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                self.said += data if counts else b""
                if not counts:
                    self.on_answer(data)
                self.runs.wait()
                target.sendall(data)
            self.runs.wait()
            with self.closing:
                target.shutdown(socket.SHUT_WR)

    def kill(self):
        """Closes no socket while another thread is in `accept`, `setsockopt` or `shutdown` on it.
        That causes a use-after-free in Wine 8's server, whose crash freezes every program."""
        with self.closing:
            self.is_killed = True
            with contextlib.suppress(OSError):
                self.server.shutdown(socket.SHUT_RDWR)
            self.acceptor.join()
            for each in [self.server, *self.sockets]:
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)
                each.close()
        self.thaw()

    def freeze(self):
        self.runs.clear()

    def thaw(self):
        self.runs.set()

    def refuse(self):
        self.refuses = True

    def connections(self):
        return len(self.sockets) // 2

    def requests(self):
        return self.said.count(b"POST /")

    def agent(self):
        return self.said.rpartition(b"User-Agent: ")[2].partition(b"/")[0].decode()


class Gateway:
    """A gateway on a free port. It ends with its lifeline, the test."""

    def __init__(self):
        self.start(f"127.0.0.1:{kept_port()}")

    def start(self, listen):
        command = [os.environ["LEASEHOLD"], "serve", "--no-auth", "--store", os.environ["STORE"]]
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *command, "--listen", listen],
            stderr=subprocess.PIPE,
            text=True,
        )
        line = self.process.stderr.readline()
        assert "at http://" in line, line
        self.address = "http://" + line.split("at http://")[1].strip()

    def restart(self):
        self.start(self.address.split("//")[1])

    def kill(self):
        self.process.kill()  # works on a stopped process, too
        self.process.wait()
        self.process.stderr.close()

    def freeze(self):
        """Stops the process outside of a transaction of SQLite, which would block all others."""
        scheme, _, path = os.environ["STORE"].partition(":")
        probe = ["sqlite3", "-cmd", ".timeout 100", path, "BEGIN IMMEDIATE; ROLLBACK"]
        for _ in range(50):
            self._halt()
            if scheme != "sqlite" or subprocess.run(probe, capture_output=True).returncode == 0:
                return
            self.process.send_signal(signal.SIGCONT)
            time.sleep(0.02)
        raise AssertionError("the file stays locked")

    def _halt(self):
        self.process.send_signal(signal.SIGSTOP)
        # The threads go on for a moment after the signal.
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)


class Meddling(Client):
    """Subclasses change its requests: `_ask` goes to all gateways, `_send` to one."""

    def __init__(self, *addresses):
        super().__init__(*addresses, response_timeout=STALL)
        self._gateways = gateways = self._calls.transport().gateways
        gateways.ask = lambda *request: self._steps(self._ask, *request)
        for each in gateways.all:
            each.exchange = lambda path, *rest, each=each: self._steps(
                self._send, each, path.removeprefix("v1/"), *rest
            )

    def _steps(self, call, *request):
        """The methods block, so they get a thread. They do not hear of a cancellation."""
        future, done = in_thread(call, *request), Signal()
        future.add_done_callback(lambda _: done.set())
        yield Wait(math.inf, signal=done)
        try:
            return future.result()
        except (ConnectionResetError, TimeoutError) as error:
            raise NoAnswer(error) from None

    def _ask(self, *request):
        return BackgroundTask(type(self._gateways).ask(self._gateways, *request)).block(None)

    def _send(self, gateway, path, *rest):
        path = path if path.endswith(("z", ".json")) else f"v1/{path}"
        return BackgroundTask(type(gateway).exchange(gateway, path, *rest)).block(None)


class SiteTest(unittest.TestCase):
    """Each case has two gateways, and a client for each and for both."""

    def setUp(self):
        store = os.environ["STORE"]
        # Only Linux can stop a gateway as `Gateway` does. Elsewhere, relays share a running one.
        behind = store if NATIVE else os.environ.get("GATEWAY")
        self.gateways = [Relay(behind) if behind else Gateway() for _ in range(2)]
        self.addCleanup(lambda: [gateway.kill() for gateway in self.gateways])
        self.addresses = [gateway.address for gateway in self.gateways]
        self.first, self.second = map(patient, self.addresses)
        if NATIVE:
            self.addresses = [store]
        self.both = self.detour = self.astray = patient(*self.addresses)
        if not NATIVE:
            self.detour = patient("http://127.0.0.1:1", self.addresses[1])
            self.astray = patient(self.addresses[0] + "/none", self.addresses[1])

    def relay(self):
        """A relay in front of the first gateway, or of the store."""
        relay = Relay(self.addresses[0])
        self.addCleanup(relay.kill)
        return relay

    def break_lock(self, key):
        command = [os.environ["LEASEHOLD"], "break", key, "--yes", "-q"]
        subprocess.run([*command, "--store", os.environ["STORE"]], check=True)
