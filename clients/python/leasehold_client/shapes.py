"""The types of the dicts that the client returns. Later versions may add fields."""

from __future__ import annotations

from typing import Any, Literal, TypedDict


class Party(TypedDict):
    """A holder, a waiter or a leader."""

    fence: int | None
    owner: str
    note: str


class LineHead(TypedDict):
    key: str
    holders: list[Party]
    #: The next one comes first.
    waiters: list[Party]
    #: The state of an election, a job or a rate.
    record: dict[str, Any] | None


class Line(LineHead, total=False):
    #: For how long the store may still have forgotten holders. The key may then not be free.
    quarantine_ms: int


class EventHead(TypedDict):
    event: Literal[
        "held", "ended", "waiting", "gave_up", "free", "leads", "vacant", "missed", "trouble"
    ]
    key: str


class KeyEvent(EventHead, total=False):
    """A change of a lock or an election."""

    fence: int
    owner: str
    note: str
    #: How many changes were `missed`.
    changes: int
    #: The reason of `trouble`. The stream goes on.
    problem: dict[str, Any]


class RunHead(TypedDict):
    period: str
    is_periodic: bool
    owner: str
    fence: int | None
    started_unix_ms: int
    ended_unix_ms: int | None
    code: int | None


class PastRun(RunHead):
    state: Literal["running", "succeeded", "failed", "interrupted", "died", "missed"]
    duration_ms: int | None
    #: Which try of its period this was, from 1.
    tries: int
    #: How many periods in a row a `missed` run stands for.
    missed: int


class JobHead(RunHead):
    key: str
    state: Literal["running", "succeeded", "failed", "interrupted", "died", "missed", "unknown"]
    failures: int
    next_unix_ms: int | None


class JobPause(TypedDict):
    by: str
    reason: str
    since_unix_ms: int
    until_unix_ms: int | None


class JobStatus(JobHead, total=False):
    """A job with its last run. A gateway of an earlier release lacks these further fields."""

    health: str
    #: One sentence that says why the job has this health.
    health_reason: str
    last_success_unix_ms: int
    pause: JobPause
    due_unix_ms: int
    overdue_unix_ms: int
    #: The oldest comes first.
    runs: list[PastRun]


class PastHold(TypedDict):
    state: Literal["held", "released", "lost", "broken", "died", "ended"]
    owner: str
    note: str
    fence: int | None
    units: int
    limit: int
    began_unix_ms: int
    #: It was certainly held until this time.
    seen_unix_ms: int
    ended_unix_ms: int | None
    waited_ms: int | None
    broken_by: str | None
    reason: str | None


class History(TypedDict):
    key: str
    kind: Literal["lock", "job", "office"]
    now_unix_ms: int
    #: The oldest comes first.
    holds: list[PastHold]
    runs: list[PastRun]
    #: How many holds are missing. If this is not exact, there may be more.
    left_out: int
    left_out_is_exact: bool
