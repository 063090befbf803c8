"""Whole programs: their forks, their signals and their ends. These run over both ways."""

import os
import signal
import subprocess
import sys
import textwrap

from leasehold_client import Client, NotAcquired

from tests.site import PATIENCE, SiteTest, program, until

BEGINNING = """
import multiprocessing, os, signal, sys, threading, time, warnings
from leasehold_client import Client, Lost
warnings.simplefilter("ignore")
client = Client(*sys.argv[1:])
"""


class ProgramsTest(SiteTest):
    def play(self, code):
        done = program(BEGINNING + textwrap.dedent(code), *self.addresses)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout

    def start(self, code):
        command = [sys.executable, "-u", "-c", BEGINNING + textwrap.dedent(code), *self.addresses]
        started = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.addCleanup(started.__exit__, None, None, None)
        self.addCleanup(started.kill)
        return started

    def test_children_lock_while_other_threads_of_the_parent_do(self):
        said = self.play("""
            def churn():
                while not stop.is_set():
                    with client.lock("churn"):
                        time.sleep(0.001)

            def child(depth):
                assert parents.remaining() == 0 and not parents.release()
                with client.lock("churn") as held:
                    os.write(1, b"%d " % held.fence)
                if depth:
                    fork(depth - 1)

            def fork(depth):
                process = multiprocessing.get_context("fork").Process(target=child, args=(depth,))
                process.start()
                process.join()
                assert process.exitcode == 0

            stop, parents = threading.Event(), client.acquire("parent")
            for _ in range(3):
                threading.Thread(target=churn).start()
            try:
                for number in range(8):
                    fork(2 if number == 0 else 0)
            finally:
                stop.set()
            assert parents.release()
        """)
        fences = list(map(int, said.split()))
        self.assertEqual((len(fences), fences), (10, sorted(set(fences))))

    def test_a_child_of_multiprocessing_releases_at_its_end(self):
        self.play("""
            take = lambda: client.acquire("left", ttl=3600.0).check()
            child = multiprocessing.get_context("fork").Process(target=take)
            child.start()
            child.join()
            client.acquire("left", wait=0).check()
        """)

    def test_a_detached_hold_is_a_pause_between_two_runs(self):
        self.play('client.acquire("paused", ttl=600, wait=0, detached=True).detach()')
        self.assertRaises(NotAcquired, Client(*self.addresses).acquire, "paused", wait=0)

    def test_daemon_threads_that_hold_and_wait_let_the_program_end(self):
        self.play("""
            def work():
                with client.lock("daemons", ttl=3600.0):
                    begun.set()
                    time.sleep(3600)

            begun = threading.Event()
            for _ in range(4):
                threading.Thread(target=work, daemon=True).start()
            begun.wait()
        """)
        Client(*self.addresses).acquire("daemons", wait=10).release()

    def test_daemon_threads_that_go_on_locking_leave_nothing_held(self):
        self.play("""
            def work(number):
                while True:
                    with client.lock(f"busy/{number % 12}", ttl=3600.0):
                        begun.release()

            begun = threading.Semaphore(0)
            for number in range(16):
                threading.Thread(target=work, args=(number,), daemon=True).start()
            for _ in range(50):
                begun.acquire()
        """)
        Client(*self.addresses).acquire_all([f"busy/{it}" for it in range(12)], wait=10).release()

    def test_a_release_that_the_end_overtakes_is_silent(self):
        self.play("""
            def work():
                with client.lock("overtaken") as held:
                    forget = held._forget
                    held._forget = lambda: (forget(), leaving.set(), closed.wait())
                    held._keeper.last_words["test"] = lambda: (closed.set(), thread.join(10))

            leaving, closed = threading.Event(), threading.Event()
            (thread := threading.Thread(target=work, daemon=True)).start()
            leaving.wait()
        """)

    def test_ctrl_c_ends_a_wait_and_leaves_no_claim(self):
        client = Client(*self.addresses)
        with client.lock("interrupted"):
            waiter = self.start("""
                signal.signal(signal.SIGINT, signal.default_int_handler)
                try:
                    client.acquire("interrupted", ttl=3600.0)
                except KeyboardInterrupt:
                    print("interrupted")
                    time.sleep(3600)
            """)
            until(lambda: client.inspect("interrupted")["waiters"])
            waiter.send_signal(signal.SIGINT)
            self.assertEqual(waiter.stdout.readline(), "interrupted\n")
            until(lambda: not client.inspect("interrupted")["waiters"])

    def test_a_child_does_not_keep_the_hold_of_its_dead_parent(self):
        # SQLite frees the hold at once, and the other stores after its TTL.
        ttl = 3600.0 if self.addresses[0].startswith("sqlite:") else 2.0
        parent = self.start(f"""
            client.acquire("orphaned", ttl={ttl})
            if os.fork() == 0:
                print(os.getpid())
            time.sleep({PATIENCE})
        """)
        self.addCleanup(os.kill, int(parent.stdout.readline()), signal.SIGKILL)
        parent.kill()
        Client(*self.addresses).acquire("orphaned", wait=PATIENCE / 2).release()
