"""Tracks the `with` blocks that hold a lock around the running code, for `current_hold`, reentrant
locks, and detecting calls that would deadlock."""

from __future__ import annotations

import contextvars
import threading
import weakref
from typing import Any, NamedTuple

from .errors import Nested
from .introspection import waits_for
from .logs import warn_once
from .steps import running_task
from .transport import MAX_ENCLOSING_HOLDS, EnclosingHold, LockRequest, Transport

#: The thread or task that runs a block, its hold, and its options. The options are None if the hold
#: was acquired before the block.
EnclosingBlock = tuple["weakref.ref[Any]", Any, "dict[str, Any] | None"]

# A new asyncio task inherits these blocks, but may legitimately wait for its parent's lock, so each
# block records who runs it. A pool thread gets a new context for each work item.
BLOCK_STACK: contextvars.ContextVar[tuple[EnclosingBlock, ...]]
BLOCK_STACK = contextvars.ContextVar("leasehold", default=())
REENTRANT_ADVICE = (
    " If both calls are `lock`, `try_lock` or `locked`, you can instead pass `reentrant=True` to "
    "both."
)


class InnerBlock(EnclosingBlock):
    """A reentrant block that may exit before its hold is released. A finalizer may close it from
    any context, so it is flagged instead of being removed from `BLOCK_STACK`."""

    has_ended = False


def caller() -> Any:
    return running_task() or threading.current_thread()


def open_blocks() -> tuple[EnclosingBlock, ...]:
    """Returns the enclosing blocks that have not exited."""
    blocks = BLOCK_STACK.get()
    if len(blocks) == 1 and blocks[0][1]._is_released:  # fast path for consecutive blocks
        return ()
    return tuple([it for it in blocks if not it[1]._is_released and not has_ended(it)])


def has_ended(block: EnclosingBlock) -> bool:
    return isinstance(block, InnerBlock) and block.has_ended


def record_block(held: Any, runner: Any, options: dict[str, Any] | None) -> None:
    """Records that a thread or task entered a block. The block is open until its hold is released.
    """
    held._runner = owner = weakref.ref(runner)
    push_block((owner, held, options))


def push_block(block: EnclosingBlock) -> None:
    # An open reentrant block stays even after `close`, so that re-entering it fails.
    kept = [it for it in BLOCK_STACK.get() if not has_ended(it)]
    BLOCK_STACK.set((*[it for it in kept if not it[1]._is_released or it[1]._entries], block))


def reject_nested_lock(transport: Transport, key: str, request: LockRequest) -> None:
    """Raises Nested if this caller's own enclosing blocks would keep the request waiting. Another
    task's reentrant block only causes a warning, because it may not be waiting for this caller."""
    units, slots = request.fields.get("units") or 1, request.fields.get("slots") or 1
    for owner, held, options in BLOCK_STACK.get():
        is_own = owner() is caller()
        if options is None or held._transport is not transport or not (is_own or held._entries):
            continue
        if key in getattr(held, "fences", (held.key,)) and held.remaining() > 0.0:
            if request.fields.get("stored_slots") and options.get("stored_slots"):
                continue  # only the store knows whether there is room
            needed = units + (options.get("units") or 1)
            if (request.fields.get("shared") and options.get("shared")) or needed <= slots:
                units = needed if is_own else units
            elif is_own:
                raise Nested(
                    f"the lock on {key!r} is nested in a block that already holds it, and would "
                    "deadlock. Lock the key in only one call, and pass its hold to the code that "
                    f"needs it.{'' if hasattr(held, 'fences') else REENTRANT_ADVICE}"
                )
            else:
                warn_once(
                    "the reentrant lock on %r is held by the task or thread that started this one, "
                    "and is not shared with it. This call will deadlock if the holder waits for "
                    "it, as with `gather` or `wait_for`. Pass the hold instead of locking again.",
                    key,
                )


def reject_nested_job(transport: Transport, key: str) -> None:
    """Raises Nested if an outer block holds the key, as the job would seem to run elsewhere."""
    for _, held, _ in open_blocks():
        is_held = not held._is_over() and key in getattr(held, "fences", (held.key,))
        if is_held and held._transport.name == transport.name:
            raise Nested(
                f"the job {key!r} is nested in a block that holds the same key, so it would never "
                "run. Use a different key for the job."
            )


def reject_nested_id(transport: Transport, key: str, wait: float | None) -> None:
    """Raises Nested if the work for this idempotency key is itself waiting for this call. Other
    tasks and threads that inherited its context only get a warning, because the work may not be
    waiting for them."""
    for owner, held, _ in open_blocks() if wait is None or wait > 0 else ():
        is_shared = held._transport.name == transport.name and not transport.name.startswith(
            "memory:"
        )
        if (
            held._idempotency_key == key
            and not held._is_over()
            and (is_shared or held._transport is transport)
        ):
            message = "the call for idempotency key %r is nested in the work for the same key"
            if owner() is threading.current_thread() or waits_for(owner(), caller()):
                raise Nested(f"{message % key} and would deadlock. Use a different key.")
            warn_once(
                f"{message}. It will deadlock if that work waits for this task or thread.", key
            )


class Closer(NamedTuple):
    """The caller that is waiting for a client to close."""

    thread: threading.Thread
    task: Any
    #: The event loop it waits in, or None if it blocks its thread.
    loop: Any


def can_wait_for(held: Any, closer: Closer | None) -> bool:
    """Whether the hold's block is still running, and can make progress while the closer waits."""
    runner = held._runner and held._runner()
    thread, task, loop = closer or (None, None, None)
    if runner is None or runner is thread or (task is not None and waits_for(runner, task)):
        return False
    if isinstance(runner, threading.Thread):
        return runner.is_alive()
    own = runner.get_loop()
    return bool(own.is_running()) and (own is loop or task is None or own is not task.get_loop())


def enclosing_holds(transport: Transport) -> tuple[EnclosingHold, ...]:
    """Returns the holds that cannot be released before the current call returns, innermost last."""
    holds: list[EnclosingHold] = []
    for owner, held, _ in BLOCK_STACK.get():
        if (
            not held._is_over()
            and held._transport.name == transport.name
            and waits_for(owner(), caller())
        ):
            handles = getattr(held._handle, "_handles", (held._handle,))
            keys = getattr(held, "fences", (held.key,))
            holds += [(key, handles[at]) for at, key in enumerate(keys)]
    return tuple(dict.fromkeys(holds))[-MAX_ENCLOSING_HOLDS:]
