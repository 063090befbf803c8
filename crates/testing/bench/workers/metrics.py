"""The benchmark's worker for the cost of metrics.

    metrics.py STORE_URL ROUNDS TURNS

Metrics cannot be turned off again, so each round starts one process with them and one without,
which take TURNS turns each. It prints the rows of the `metrics` table.
"""

import asyncio
import functools
import multiprocessing
import statistics
import sys
import time

from leasehold_client import Client, enable_prometheus

WARM_UP_TURNS = 3


@functools.cache
def client_of(url: str, has_metrics: bool) -> Client:
    if has_metrics:
        enable_prometheus()
    return Client(url)


def turn(url: str, callers: int, has_metrics: bool) -> float:
    """Times a fixed number of locks, which is small so that noise affects both sides alike."""
    client, began = client_of(url, has_metrics), time.perf_counter()

    async def call(caller: int) -> None:
        for n in range(max(8, 100 // callers)):
            async with client.lock(f"orders/{began}/{caller}/{n}"):
                pass

    async def call_all() -> None:
        await asyncio.gather(*map(call, range(callers)))

    asyncio.run(call_all())
    return time.perf_counter() - began


def ratios(url: str, callers: int, turns: int) -> list[float]:
    with multiprocessing.Pool(1) as off, multiprocessing.Pool(1) as on:
        return [
            off.apply(turn, (url, callers, False)) / on.apply(turn, (url, callers, True))
            for _ in range(WARM_UP_TURNS + turns)
        ][WARM_UP_TURNS:]


def main(url: str, rounds: int, turns: int) -> None:
    for callers in (1, 64):
        each = [ratio for _ in range(rounds) for ratio in ratios(url, callers, turns)]
        print(callers, f"{statistics.median(each):.2f}", sep="\t")


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
