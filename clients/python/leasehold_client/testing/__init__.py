"""Helpers for unit tests on the `memory:` store. They raise Invalid for a client of any other
store, before they have any effect. They never wait, so async tests can call them too, with a
plain `with`."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

from ..block_stack import caller, record_block
from ..client import Client
from ..drivers import run
from ..engine import EngineTransport
from ..errors import Invalid
from ..holds import Held
from ..jobs.turns import Turn
from ..process import this_process

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from ..generated.options import JobOptions

__all__ = ["provide_hold", "provide_turn", "reset", "simulate_outage"]


def reset(*clients: Client) -> None:
    """Empties the stores of these clients, or by default of every `memory:` client.

    This removes all holds, freezes, jobs, pauses, idempotency keys, rate limit counts and history,
    and ends any simulated outage. Holders have lost their locks by the time it returns.
    """
    for transport in memory_transports(*clients):
        run(transport._request("reset", ""))


@contextlib.contextmanager
def simulate_outage(*clients: Client) -> Iterator[None]:
    """Makes the stores of these clients, or by default of every existing `memory:` client,
    unreachable during a `with` block.

    All holds are lost at once, as if the outage had outlasted their TTL. Calls raise Unavailable,
    except that a waiting call keeps retrying until its `wait` or the outage ends.
    """
    if not (transports := memory_transports(*clients)):
        raise Invalid('cannot simulate an outage: no client uses "memory:". Open one first.')
    with contextlib.ExitStack() as outages:
        for transport in transports:
            outage = run(transport._request("simulate_outage", ""))
            outages.callback(end_outage, transport, outage)
        yield


@contextlib.contextmanager
def provide_hold(client: Client, key: str, *more_keys: str) -> Iterator[Held]:
    """Acquires the keys without waiting, and makes the hold the `current_hold()` of a `with` block.
    Unlike `Client.lock`, it does not raise Lost when the block exits."""
    memory_transports(client)
    if more_keys:
        held: Held = client.acquire_all([key, *more_keys], wait=0, until_commit=False)
    else:
        held = client.acquire(key, wait=0, until_commit=False)
    with as_current(held):
        yield held


@contextlib.contextmanager
def provide_turn(client: Client, key: str, **options: Unpack[JobOptions]) -> Iterator[Turn]:
    """Starts a run like `Client.begin`, and makes it the `current_turn()` of a `with` block. It
    records no result, so the job stays due, but the next run has a higher `attempt`. Raises Invalid
    if the job would be skipped."""
    memory_transports(client)
    if (turn := client.begin(key, **options)) is None:
        raise Invalid(f"the job {key!r} is not due, or is already running. Reset the store first.")
    with as_current(turn):
        yield turn


@contextlib.contextmanager
def as_current(held: Held) -> Iterator[None]:
    try:
        record_block(held, caller(), {})
        yield
    finally:
        held.release()


def end_outage(transport: EngineTransport, outage: int) -> None:
    run(transport._request("end_outage", "", outage=outage))


def memory_transports(*clients: Client) -> list[EngineTransport]:
    """Returns the clients' transports, or those of all `memory:` clients if there are none."""
    if not all(isinstance(client, Client) for client in clients):
        raise TypeError('expected a client, such as Client("memory:")')
    transports = [client._calls.transport() for client in clients]
    found = [
        transport
        for transport in transports or list(this_process().transports)
        if isinstance(transport, EngineTransport) and transport.name.startswith("memory:")
    ]
    if len(found) < len(transports):
        raise Invalid('test helpers only work on the memory store. Open the client with "memory:".')
    return found
