"""Answers that were lost, or that never came."""

from leasehold_client import Error
from tests.site import PATIENCE, Meddling, SiteTest, clock_ahead


class AnswersTest(SiteTest):
    def test_a_grant_that_always_comes_late_ends_with_the_wait(self):
        answers = []

        class Slow(Meddling):
            def _send(self, *request):
                assert len(answers) < 9, "it goes on"
                answers.append(super()._send(*request))
                return answers[-1]

        slow = Slow(self.addresses[0])
        with clock_ahead(lambda: 60.0 * len(answers)):
            for take, options in ((slow.acquire, {}), (slow.begin, {"version": "1"})):
                with self.assertRaisesRegex(Error, "longer than the lease"):
                    take("slow", wait=0, **options)

    def test_grants_that_come_late_are_told_once(self):
        answers = []

        class Slow(Meddling):
            def _send(self, *request):
                answers.append(super()._send(*request))
                return answers[-1]

        def clock():
            # Two grants come late, and each is released.
            return 60.0 * min(len(answers), 4)

        with clock_ahead(clock):
            with self.assertLogs("leasehold") as logged:
                Slow(self.addresses[0]).acquire("late").release()
        self.assertEqual(len(logged.output), 1, logged.output)
        self.assertGreater(len(answers), 4)

    def test_a_gateway_that_is_ending_or_full_leaves_no_doubt(self):
        for kind, doubtful in (("#closing", False), ("#overloaded", False), (None, True)):
            answers = [(503, {"type": kind}), (200, {"jobs": []})]

            class Answered(Meddling):
                def _send(self, *_):
                    return answers.pop(0)

            answer = Answered(*self.addresses)._ask("jobs", None, PATIENCE)[1]
            self.assertEqual(answer["doubtful"], doubtful, kind)
