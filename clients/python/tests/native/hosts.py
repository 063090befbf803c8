"""Programs that run Python in their own way: eventlet, trio, sub-interpreters, uWSGI, forks."""

import json
import os
import signal
import socket
import subprocess
import sys
import textwrap
import unittest

from leasehold_client import Client

from tests.site import PATIENCE, kept_port, program, until

STORE = os.environ["STORE"]
LOSES = f"""
import leasehold_client
client = leasehold_client.Client({STORE!r})
held = client.acquire(KEY, ttl=6.0)
lost = held.lost
client.break_lock(KEY)
print(lost.wait({PATIENCE / 3}), flush=True)
"""


def answer_of(port: int, request: bytes = b"") -> bytes:
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as asking:
        asking.sendall(request)
        return b"".join(iter(lambda: asking.recv(65536), b""))


class HostsTest(unittest.TestCase):
    def play(self, code):
        done = program(textwrap.dedent(code), STORE)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("Traceback", done.stderr)
        return done.stdout

    def test_green_threads_of_eventlet_take_turns_and_hear_of_a_loss(self):
        code = """
            import leasehold_client, sys
            client, inside = leasehold_client.Client(sys.argv[1]), []

            def work(_):
                with client.lock("green"):
                    inside.append(1)
                    eventlet.sleep(0.01)
                    assert inside.pop() and not inside

            print(len(list(eventlet.GreenPool().imap(work, range(20)))))
        """
        code = textwrap.dedent(code)
        self.assertEqual(self.play(f"import eventlet\n{code}"), "20\n")
        patched = f"import eventlet; eventlet.monkey_patch()\nKEY = 'patched'\n{code}{LOSES}"
        # A green thread that never lets the hub run sees its loss, too.
        patched += "held = client.acquire('busy', ttl=3.0, max_hold=0.3)\nlost = held.lost\n"
        self.assertEqual(self.play(patched + "while not lost.is_set(): pass"), "20\nTrue\n")

    def test_trio_is_told_what_to_write(self):
        said = self.play("""
            import leasehold_client, sys, trio
            client = leasehold_client.Client(sys.argv[1])

            async def main():
                try:
                    async with client.lock("trio"):
                        pass
                except leasehold_client.Unsupported as error:
                    print(error)
                held = await trio.to_thread.run_sync(lambda: client.acquire("trio", wait=0))
                assert await trio.to_thread.run_sync(held.release)

            trio.run(main)
        """)
        self.assertIn("trio.to_thread.run_sync", said)

    def test_a_loss_is_signalled_in_a_sub_interpreter(self):
        code = LOSES + "try: client.acquire('')\nexcept leasehold_client.Invalid: pass"
        # mod_wsgi makes its interpreters in the same way. The second one ends before the third run.
        said = self.play(f"""
            import _testcapi
            exec({"KEY = 'main'" + code!r})
            assert _testcapi.run_in_subinterp({"KEY = 'sub'" + code!r}) == 0
            exec({"KEY = 'again'" + code!r})
        """)
        self.assertEqual(said, "True\n" * 3)

    def test_a_sub_interpreter_does_not_mix_up_its_classes_with_ours(self):
        first = "import leasehold_client, sys\nclient = leasehold_client.Client('memory:')\n"
        # Since Python 3.12, one of these classes has the number of a class in the main interpreter.
        second = """if True:
            for _ in range(3000 if sys.version_info >= (3, 12) else 1):
                client.acquire("mixed").release()
                type("Own", (), {"release": lambda _: None})().release()
        """
        self.play(f"""
            import _testcapi
            kept = [type("Own", (), {{"a": 1}})().a for _ in range(1000)]
            exec({first!r} + "client.acquire('mixed').release()")
            assert _testcapi.run_in_subinterp({first + second!r}) == 0
        """)

    def test_a_worker_of_uwsgi_releases_at_its_end(self):
        code = f"import leasehold_client\nclient = leasehold_client.Client({STORE!r})\n"
        code += "client.acquire('uwsgi', ttl=3600.0)\n"
        code += "def application(_, start): start('200 OK', []); return []"
        command = ["setpriv", "--pdeathsig", "KILL", "uwsgi_python3", "--master", "--lazy-apps"]
        command += ["--http-socket", f"127.0.0.1:{(port := kept_port())}", "--enable-threads"]
        command += ["--stats", f"127.0.0.1:{(stats := kept_port())}", "--eval", code]

        def has_served() -> bool:
            worker = json.loads(answer_of(stats))["workers"][0]
            return (worker["requests"], worker["status"]) == (1, "idle")

        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
            try:
                self.assertTrue(any("Stats server enabled" in line for line in server.stderr))
                # The worker handles signals only once it serves.
                self.assertIn(b"200 OK", answer_of(port, b"GET / HTTP/1.0\r\n\r\n"))
                # It counts as busy for a moment after its answer, and `uwsgi_python_atexit` calls
                # no exit handler in a busy worker.
                until(has_served)
            finally:
                server.send_signal(signal.SIGINT)
            said = server.communicate(timeout=PATIENCE)[1]
        self.assertNotIn("panicked", said)
        until(lambda: not Client(STORE).inspect("uwsgi")["holders"])

    def test_a_worker_may_have_the_id_of_its_dead_ancestor(self):
        code = """
            import leasehold_client, os, sys
            client = leasehold_client.Client(sys.argv[1])
            if ancestor := os.fork():
                os.waitpid(ancestor, 0)
                os.wait()
                sys.exit()
            ancestor, held = os.getpid(), client.acquire("ancestor")
            if os.fork():
                os._exit(0)
            while os.path.exists(f"/proc/{ancestor}"):
                os.sched_yield()
            with open("/proc/sys/kernel/ns_last_pid", "w") as last:
                last.write(str(ancestor - 1))
            if os.fork() == 0:
                is_ours = client.acquire("heir", wait=10).release()
                print(os.getpid() == ancestor, held.remaining(), is_ours, flush=True)
                os._exit(0)
            os.wait()
        """
        # Only in a namespace of its own can a test choose the next id.
        command = ["unshare", "--pid", "--mount-proc", "--kill-child", sys.executable, "-c"]
        command += [textwrap.dedent(code), STORE]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.stdout, "True 0.0 True\n", done.stderr)

    def test_a_child_that_cannot_load_the_engine_is_told_why(self):
        said = self.play("""
            import leasehold_client, os, resource, sys
            client = leasehold_client.Client(sys.argv[1])
            client.acquire("parent").release()
            resource.setrlimit(resource.RLIMIT_FSIZE, (4096, 4096))  # as on a full disk
            if os.fork() == 0:
                try:
                    client.acquire("child")
                except leasehold_client.Unsupported as error:
                    print(error, flush=True)
                os._exit(0)
            os.wait()
        """)
        self.assertIn("TMPDIR", said)
