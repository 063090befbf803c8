"""Helpers for running `REDIS_FENCE_SCRIPT` with your own Redis driver."""

from __future__ import annotations

from ..errors import Invalid, Stale


def redis_fence_key(key: str) -> str:
    """Returns the name of the Redis key that stores the highest fencing token for `key`.

    Both keys are in the same cluster slot. Raises Invalid if that is impossible, because `key` is
    empty or has braces that are not a hash tag.
    """
    tag, is_closed, _ = key.partition("{")[2].partition("}")
    if tag and is_closed:
        return f"leasehold:fence:tagged:{key}"
    if not key or "}" in key:
        raise Invalid(
            f"cannot derive a fencing key in the same cluster slot as {key!r}, which is empty or "
            "has braces that are not a hash tag. Use a different key, or name the fencing key "
            "yourself."
        )
    return f"leasehold:fence:{{{key}}}"


def redis_refusal(error: BaseException) -> Stale | None:
    """Returns a Stale error if the driver's `error` is the script's rejection, or else None."""
    import re

    if (found := re.search(r"STALEFENCE fence (\d+), greatest (\d+)", str(error))) is None:
        return None
    return Stale(
        f"Redis rejected the stale fencing token {found[1]} because it has seen {found[2]}. Stop "
        "the work."
    )
