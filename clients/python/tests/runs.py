"""How the run of a job ends, and what the next client does then."""

import asyncio
import contextlib
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from leasehold_client import Cancelled, Lost
from tests.site import PATIENCE, SiteTest, program


class RunsTest(SiteTest):
    def test_a_client_repeats_its_failed_work_as_often_as_wanted(self):
        options, begun = {"version": "v1", "retries": 2}, []

        def work(turn):
            begun.append(turn.key)
            if turn.key == "fails" or begun.count(turn.key) < 3:
                raise ZeroDivisionError

        with ThreadPoolExecutor() as pool:
            failing = pool.submit(self.first.run_job, "fails", work, **options)
            self.assertTrue(self.first.run_job("ends well", work, **options))
            self.assertFalse(self.second.run_job("ends well", work, **options))
            self.assertIsInstance(failing.exception(), ZeroDivisionError)
        self.assertEqual([begun.count(key) for key in ("fails", "ends well")], [3, 3])

    def test_a_program_that_is_interrupted_gives_its_work_back(self):
        with self.assertRaises(KeyboardInterrupt), self.first.begin("k", version="1"):
            raise KeyboardInterrupt
        self.assertTrue(self.second.run_job("k", id, version="1"))

    def test_work_is_given_back_without_a_wait_for_the_whole_lease(self):
        turn = self.first.begin("long", version="1", ttl=600.0)
        self.gateways[0].kill()
        ending = threading.Thread(target=turn.release, daemon=True)
        ending.start()
        ending.join(PATIENCE)
        self.assertFalse(ending.is_alive(), "the program cannot end")

    def test_work_that_lost_its_lock_has_not_failed(self):
        with self.assertRaises(Lost), self.first.begin("lost", version="1", ttl=6.0) as turn:
            self.gateways[0].freeze()
            self.assertTrue(turn.lost.wait(PATIENCE))
            # The gateway is back before the lease ends, and could record a failure.
            self.gateways[0].thaw()
            turn.check()
        turn = self.second.begin("lost", version="1", wait=None)
        self.assertIsNotNone(turn, "nobody runs it again")
        turn.release()

    def test_an_exit_after_any_kind_of_handler_gives_the_work_back(self):
        code = """if True:
            import asyncio, signal, sys, leasehold_client
            TERM, told = signal.SIGTERM, []

            class Stop:
                def __call__(self, *_):
                    sys.exit(0)

            def ignoring(*_):
                signal.signal(TERM, signal.SIG_IGN)
                sys.exit(0)

            async def in_a_loop():
                asyncio.get_running_loop().add_signal_handler(TERM, sys.exit, 0)
                signal.raise_signal(TERM)
                await asyncio.Event().wait()

            key, *addresses = sys.argv[1:]
            flag = lambda *_: told.append(True)
            handlers = {"object": Stop(), "ignoring": ignoring, "flag": flag, "earlier": flag}
            if key == "earlier":
                signal.signal(TERM, flag)
                signal.raise_signal(TERM)
            with leasehold_client.Client(*addresses).begin(key, version="1"):
                if key == "loop":
                    asyncio.run(in_a_loop())
                if not told:
                    before = signal.signal(TERM, handlers[key])
                    try:
                        signal.raise_signal(TERM)
                    finally:
                        signal.signal(TERM, before)
                sys.exit(0)
        """
        for key in ("object", "ignoring", "flag", "earlier", "loop"):
            with self.subTest(key):
                self.assertEqual(program(code, key, *self.addresses).returncode, 0)
                self.assertTrue(self.second.run_job(key, id, version="1"))

    def test_work_that_says_so_is_done_in_spite_of_its_cancel(self):
        cancel = threading.Event()
        with self.first.begin("finished", version="1", cancel=cancel) as turn:
            cancel.set()
            turn.succeed()
        self.assertFalse(self.second.migrate("finished", "1", self.fail))

    def test_a_migration_fails_if_its_work_gives_the_turn_back(self):
        with self.assertRaises(Lost):
            self.first.migrate("given back", "1", lambda turn: turn.release())

    if sys.version_info >= (3, 11):

        def test_a_migration_that_catches_its_cancellation_is_not_done(self):
            async def work(_):
                asyncio.current_task().cancel()
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()

            with self.assertRaises(Cancelled):
                asyncio.run(self.first.migrate_async("caught", "1", work))
            self.assertTrue(self.second.migrate("caught", "1", id))
