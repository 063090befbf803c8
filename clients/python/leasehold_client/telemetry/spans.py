"""Records lock waits as OpenTelemetry spans."""

from __future__ import annotations

import importlib
from typing import Any

from ..errors import (
    Cancelled,
    JobFailed,
    JobMissed,
    NoResult,
    NotAcquired,
    Superseded,
    Unsupported,
)
from ..steps import Result, Steps
from ..version import __version__

#: Empty while tracing is disabled.
TRACER: list[Any] = []


def optional_module(name: str, extra: str) -> Any:
    try:
        return importlib.import_module(name)
    except ImportError as error:
        raise Unsupported(
            f"cannot import {name}. Run pip install 'leasehold-client[{extra}]'."
        ) from error


def enable_tracing(tracer_provider: Any = None) -> None:
    """Records each lock wait in this process as a `leasehold.wait` span in the caller's trace.

    Uses OpenTelemetry's global provider by default. Raises Unsupported if the API is not installed.
    """
    trace = optional_module("opentelemetry.trace", "opentelemetry")
    TRACER[:] = [trace.get_tracer("leasehold", __version__, tracer_provider)]


def traced(keys: str | list[str], claim: Steps[Result]) -> Steps[Result]:
    """Wraps an acquisition in a span. `claim` returns one or more handles, or a response that says
    why there is no work."""
    return in_span([keys] if isinstance(keys, str) else keys, claim) if TRACER else claim


def in_span(keys: list[str], claim: Steps[Any]) -> Steps[Any]:
    count = {"leasehold.key_count": len(keys)} if len(keys) > 1 else {}
    span = TRACER[0].start_span("leasehold.wait", attributes={"leasehold.key": keys[0], **count})
    outcome = "given_up"  # remains if a driver closes a cancelled caller's steps
    try:
        result = yield from claim
        if isinstance(result, dict):
            outcome = "refused" if result.get("outcome") == "running" else "skipped"
        else:
            outcome, handle = "granted", result[0] if isinstance(result, list) else result
            span.set_attribute("leasehold.fence", str(handle.fence))
        return result
    except Exception as error:
        if isinstance(error, (NotAcquired, Superseded)):
            outcome = "refused"
        elif isinstance(error, (JobFailed, JobMissed, NoResult)):
            outcome = "skipped"
        elif not isinstance(error, Cancelled):
            from opentelemetry.trace import Status, StatusCode

            outcome = "failed"
            span.set_attribute("error.type", type(error).__name__)
            # Omit the message, which may contain a holder's note.
            span.set_status(Status(StatusCode.ERROR, type(error).__name__))
        raise
    finally:
        span.set_attribute("leasehold.outcome", outcome)
        span.end()
