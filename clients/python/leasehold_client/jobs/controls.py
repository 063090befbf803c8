"""The client methods that retry, pause and resume a job."""

from __future__ import annotations

from datetime import datetime
from typing import NamedTuple

from ..calls import Calls
from ..drivers import run, run_async
from ..mistakes.options import explains_options
from ..shapes import JobPause
from ..steps import Steps
from ..wishes import Duration, check_times, in_seconds


class Retry(NamedTuple):
    """The result of `retry_job`, which is truthy if the job may run again."""

    #: If false, nothing was changed.
    is_allowed: bool
    #: What happens next or why nothing does, as a clause whose subject is the job.
    detail: str

    def __bool__(self) -> bool:
        return self.is_allowed


@explains_options
class JobControls:
    """A base class of `Client`. Through a gateway, these calls need the `break` permission. They
    raise Invalid if the job has never been called."""

    _calls: Calls

    def retry_job(self, key: str, reason: str = "", *, version: str | None = None) -> Retry:
        """Lets the next caller run a job's failed period or version again, or an earlier `version`.
        Nothing changes if the job is running or has succeeded, or if the failed period is over.

            if not (retry := client.retry_job("report", "the disk was full")):
                print("the report", retry.detail)
        """
        return run(self._retry_job(key, reason, version))

    async def retry_job_async(
        self, key: str, reason: str = "", *, version: str | None = None
    ) -> Retry:
        """Async version of `retry_job`."""
        return await run_async(self._retry_job(key, reason, version))

    def pause_job(
        self,
        key: str,
        reason: str,
        *,
        duration: Duration | None = None,
        until: datetime | None = None,
    ) -> JobPause:
        """Keeps a job from starting and from raising alarms until `resume_job`, for `duration`
        seconds or `until` a time. A run in progress continues."""
        return run(self._pause_job(key, reason, duration, until))

    async def pause_job_async(
        self,
        key: str,
        reason: str,
        *,
        duration: Duration | None = None,
        until: datetime | None = None,
    ) -> JobPause:
        """Async version of `pause_job`."""
        return await run_async(self._pause_job(key, reason, duration, until))

    def resume_job(self, key: str) -> bool:
        """Lifts a pause, and returns whether the job was paused."""
        return run(self._resume_job(key))

    async def resume_job_async(self, key: str) -> bool:
        """Async version of `resume_job`."""
        return await run_async(self._resume_job(key))

    def _retry_job(self, key: str, reason: str, version: str | None) -> Steps[Retry]:
        fields = {"reason": reason, "version": version}
        response = yield from self._calls.transport_for(key).control_job("retry", key, fields)
        return Retry(response["is_allowed"], response["detail"])

    def _pause_job(
        self, key: str, reason: str, duration: Duration | None, until: datetime | None
    ) -> Steps[JobPause]:
        if until is not None and not isinstance(until, datetime):
            raise TypeError(f"`until` must be a `datetime`, not {type(until).__name__}")
        seconds, end = in_seconds("duration", duration), until.timestamp() if until else None
        check_times(duration=seconds, until=end)
        fields = {"reason": reason, "for_ms": seconds, "until_unix_ms": end}
        response = yield from self._calls.transport_for(key).control_job("pause", key, fields)
        pause: JobPause = response["pause"]
        return pause

    def _resume_job(self, key: str) -> Steps[bool]:
        response = yield from self._calls.transport_for(key).control_job("resume", key, {})
        return response["pause"] is not None
