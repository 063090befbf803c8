"""Whether a job is run, and who waits for it."""

import time
from concurrent.futures import ThreadPoolExecutor

from leasehold_client import JobMissed
from tests.site import Meddling, SiteTest, gateway_only


class JobsTest(SiteTest):
    def test_work_that_fails_in_each_period_is_not_repeated_for_ever(self):
        def outcome(late):
            begun, error = [], None

            def work(turn):
                begun.append(turn.fence)
                time.sleep(1.7 - time.time() % 1.0)  # too late in the next period for `late`
                if len(begun) < 5:
                    raise ZeroDivisionError

            options = {"every": 1.0, "retries": 2, "no_later_than": late}
            while not begun:  # the first run may be too late, too
                try:
                    self.first.run_job(f"always {late}", work, **options)
                except (ZeroDivisionError, JobMissed) as ended:
                    error = ended
            return type(error), len(begun)

        with ThreadPoolExecutor() as pool:
            self.assertEqual(list(pool.map(outcome, (None, 0.5))), [(ZeroDivisionError, 1)] * 2)

    @gateway_only
    def test_a_wait_for_a_job_makes_nobody_late(self):
        limits, turn = [], self.second.begin("late", version="1")

        class Watched(Meddling):
            def _ask(self, path, body, *others):
                limits.append(body["no_later_than_ms"])
                if len(limits) == 3:
                    turn.succeed()
                return super()._ask(path, body, *others)

        waiting = Watched(self.gateways[0].address)
        self.assertIsNone(waiting.begin("late", version="1", wait=None, no_later_than=60.0))
        self.assertEqual(limits, sorted(set(limits)))
        self.assertGreaterEqual(limits[0], 60_000)
