"""How the run of a job ends, and what the next client does then."""

import threading
from concurrent.futures import ThreadPoolExecutor

from leasehold_client import Lost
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
        with self.assertRaises(KeyboardInterrupt), self.first.job("k", version="1"):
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
        with self.assertRaises(Lost), self.first.job("lost", version="1", ttl=6.0) as turn:
            self.gateways[0].freeze()
            self.assertTrue(turn.lost.wait(PATIENCE))
            # The gateway is back before the lease ends, and could record a failure.
            self.gateways[0].thaw()
            turn.check()
        turn = self.second.begin("lost", version="1", wait=None)
        self.assertIsNotNone(turn, "nobody runs it again")
        turn.release()

    def test_an_exit_in_a_signal_handler_gives_the_work_back(self):
        code = """if True:
            import signal, sys, leasehold_client
            signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
            with leasehold_client.Client(*sys.argv[1:]).job("signalled", version="1"):
                signal.raise_signal(signal.SIGTERM)
        """
        self.assertEqual(program(code, *self.addresses).returncode, 0)
        self.assertTrue(self.second.run_job("signalled", id, version="1"))
