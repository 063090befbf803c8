"""Carries out steps in a thread or in a task.

If the caller is interrupted, its exception comes out at once. The steps get `Abandoned`, and tidy
up in the background. Steps that end a hold are `shielded`: they go on there as they are.
"""

from __future__ import annotations

import contextlib
from typing import Any

from .background import background
from .errors import Error, Unsupported
from .forks import process_id
from .steps import Abandoned, Cancel, Pending, Result, Steps, running_task


def run(steps: Steps[Result], cancel: Cancel | None = None, shielded: bool = False) -> Result:
    process = process_id()
    try:
        pending = next(steps)
        while True:
            try:
                result = pending.block(cancel)
            except Error as error:
                pending = steps.throw(error)
            except BaseException:
                abandon(steps, pending, shielded, process)
                raise
            else:
                pending = steps.send(result)
    except StopIteration as end:
        outcome: Result = end.value
        return outcome


def need_asyncio() -> Any:
    """The task that runs. Nothing else could be cancelled at the loss of a hold."""
    if (task := running_task()) is None:
        raise Unsupported(
            "the async calls of leasehold need a task of asyncio. Under trio, make the plain calls "
            "in a thread (`trio.to_thread.run_sync`), and call `held.check()` before each step"
        )
    return task


async def run_async(steps: Steps[Result], shielded: bool = False, task: Any = None) -> Result:
    """A caller that knows its `task` saves a system call."""
    loop, process = (task or need_asyncio()).get_loop(), process_id()
    try:
        pending = next(steps)
        while True:
            try:
                result = await pending.wait(loop)
            except Error as error:
                pending = steps.throw(error)
            except BaseException:
                abandon(steps, pending, shielded, process)
                raise
            else:
                pending = steps.send(result)
    except StopIteration as end:
        outcome: Result = end.value
        return outcome


def abandon(steps: Steps[Any], pending: Pending, shielded: bool, process: int) -> None:
    if process != process_id():  # the claims belong to the parent
        return
    if not shielded:
        try:
            pending = steps.throw(Abandoned())
        except (Abandoned, StopIteration, Error):
            return
    background().add(steps, pending)
    with contextlib.suppress(RuntimeError):  # without a thread, the TTL tidies up
        background().start()
