"""A job's scheduled time and attempt, and the calls that retry, pause and resume it."""

import asyncio
import http.server
from datetime import date, datetime, timedelta, timezone

from leasehold_client import Client, Invalid, JobFailed, JobMissed, Turn, Unavailable, current_turn

from tests.site import SiteTest, gateway_only, in_thread

#: This evening is already the next day in UTC.
RARE_EVENING = "CRON_TZ=America/New_York 0 30 23 1 7 ? 2020,2999"


class PeriodsTest(SiteTest):
    def test_a_paused_retry_raises_the_failure(self) -> None:
        def work(_: object) -> None:
            self.second.pause_job("halted", "audit")
            raise ZeroDivisionError from KeyError()

        with self.assertRaises(ZeroDivisionError) as raised:
            self.first.run_job("halted", work, cron=RARE_EVENING, retries=2, on_skip=self.fail)
        self.assertIsInstance(raised.exception.__cause__, KeyError)
        self.assertFalse(self.first.run_job("halted", work, cron=RARE_EVENING, retries=2))

    def test_a_retry_that_is_running_elsewhere_is_no_success(self) -> None:
        others = []

        def work(turn: Turn) -> None:
            turn.fail()
            others.append(self.second.begin("taken", version="1", retries=2))
            raise ZeroDivisionError

        with self.assertRaises(ZeroDivisionError):
            self.first.run_job("taken", work, version="1", retries=2)
        assert others[0] is not None
        others[0].succeed()

    def test_a_retry_that_succeeded_elsewhere_is_skipped(self) -> None:
        def work(turn: Turn) -> None:
            turn.fail()
            self.assertTrue(self.second.run_job("helped", id, version="1", retries=2))
            raise ZeroDivisionError

        self.assertFalse(self.first.run_job("helped", work, version="1", retries=2))

    def test_a_retried_job_keeps_its_scheduled_day(self) -> None:
        runs = []

        @self.first.once("evening", cron=RARE_EVENING, retries=1)
        @self.first.locked("evening/inner")
        def report() -> str:
            scheduled = current_turn().scheduled_at
            assert scheduled == datetime(2020, 7, 2, 3, 30, tzinfo=timezone.utc)
            runs.append((scheduled.date(), current_turn().attempt))
            if len(runs) < 3:
                raise ZeroDivisionError
            return "sent"

        self.assertRaises(Invalid, self.second.retry_job, "evening")
        self.assertRaises(ZeroDivisionError, report)
        self.assertRaises(JobFailed, report)
        self.assertTrue(self.second.retry_job("evening", "fixed"))
        self.assertEqual(report(), "sent")
        self.assertEqual(runs, [(date(2020, 7, 1), attempt) for attempt in (1, 2, 3)])
        retry = self.second.retry_job("evening")
        self.assertFalse(retry)
        self.assertIn("has succeeded", retry.detail)
        with self.first.lock("evening/inner"):
            self.assertRaises(RuntimeError, current_turn)

    @gateway_only
    def test_a_retry_that_may_have_arrived_is_not_resent(self) -> None:
        class TimingOut(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                self.send_error(504)

            do_GET = do_POST

            def log_message(self, *_: object) -> None:
                pass

        self.first.begin("doubtful", version="1").fail()
        proxy = http.server.HTTPServer(("127.0.0.1", 0), TimingOut)
        in_thread(proxy.serve_forever)
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        with Client(f"http://127.0.0.1:{proxy.server_port}", self.addresses[0]) as client:
            self.assertRaises(Unavailable, client.retry_job, "doubtful")
        self.assertRaises(JobFailed, self.first.begin, "doubtful", version="1")

    def test_a_job_is_paused_and_resumed(self) -> None:
        self.first.run_job("audited", lambda _: None, version="1")
        end = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(hours=1)
        pause = self.second.pause_job("audited", "audit", until=end)
        self.assertEqual(pause["until_unix_ms"], end.timestamp() * 1000)
        self.assertRaises(JobMissed, self.first.begin, "audited", version="2")
        self.assertRaises(Invalid, self.second.pause_job, "audited", "", until=end, duration=60)
        self.assertIsNone(self.second.pause_job("audited", "longer")["until_unix_ms"])
        self.assertEqual([self.second.resume_job("audited") for _ in range(2)], [True, False])
        self.assertTrue(self.first.run_job("audited", lambda _: None, version="2"))

    def test_the_async_calls_retry_an_earlier_version(self) -> None:
        async def main() -> None:
            client = self.first
            turn = await client.begin_async("earlier", version="1")
            self.assertEqual((turn.attempt, turn.scheduled_at), (1, None))
            await turn.fail_async()
            await (await client.begin_async("earlier", version="2")).succeed_async()
            pause = await client.pause_job_async("earlier", "audit", duration=timedelta(hours=1))
            self.assertEqual(pause["until_unix_ms"] - pause["since_unix_ms"], 3_600_000)
            self.assertTrue(await client.retry_job_async("earlier", version="1"))
            self.assertTrue(await client.resume_job_async("earlier"))
            await (await client.begin_async("earlier", version="1")).succeed_async()

        asyncio.run(main())
