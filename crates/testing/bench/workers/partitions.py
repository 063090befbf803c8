"""The benchmark's worker for rebalancing partitions.

    partitions.py STORE_URL PARTITIONS WORKERS ROUNDS

It kills, adds and pauses workers, and times how long the partitions take to be balanced again. It
prints the rows of the `partitions` table.
"""

import multiprocessing
import os
import signal
import sys
import tempfile
import time
from collections import Counter, defaultdict

from leasehold_client import Client, Partition

TTL = 5.0
BALANCE_TIMEOUT = 60


def worker(url: str, partitions: int, log: str) -> None:
    def note(event: str, partition: Partition) -> None:
        with open(log, "a") as file:
            file.write(f"{event} {partition.name} {os.getpid()} {partition.fence}\n")

    def own(partition: Partition) -> None:
        note("gain", partition)
        partition.revoked.wait()
        note("end", partition)

    Client(url).run_partitions("group", partitions, own, ttl=TTL)


class Fleet:
    """Follows the workers' log, and checks that no partition has two running owners."""

    def __init__(self, url: str, partitions: int, log: str) -> None:
        self.url, self.partitions, self.log, self.read = url, partitions, log, 0
        self.running: list[int] = []
        self.owners: dict[str, tuple[int, int]] = {}

    def start(self) -> None:
        process = multiprocessing.Process(target=worker, args=(self.url, self.partitions, self.log))
        process.start()
        assert process.pid
        self.running.append(process.pid)

    def send(self, pid: int, sign: signal.Signals) -> None:
        os.kill(pid, sign)
        (self.running.append if sign == signal.SIGCONT else self.running.remove)(pid)

    def follow(self) -> int:
        """Returns the number of new gains."""
        with open(self.log) as file:
            lines = [line.split() for line in file.readlines()[self.read :] if line[-1] == "\n"]
        self.read += len(lines)
        for event, name, pid, fence in lines:
            owner, greatest = self.owners.get(name, (0, 0))
            if event == "gain":
                assert owner not in self.running and int(fence) > greatest, (name, owner, pid)
                self.owners[name] = (int(pid), int(fence))
            elif greatest == int(fence):
                self.owners[name] = (0, greatest)
        return sum(event == "gain" for event, *_ in lines)

    def settle(self) -> tuple[float, int]:
        """Returns the seconds until the partitions are balanced, and how many moved."""
        began, moved = time.monotonic(), 0
        while time.monotonic() < began + BALANCE_TIMEOUT:
            moved += self.follow()
            owned = Counter(owner for owner, _ in self.owners.values())
            shares = [owned[pid] for pid in self.running]
            if sum(shares) == self.partitions and max(shares) - min(shares) <= 1:
                return time.monotonic() - began, moved
            time.sleep(0.02)
        raise TimeoutError(f"the partitions were not balanced after {BALANCE_TIMEOUT} s")


def disturb(fleet: Fleet, workers: int, rounds: int) -> dict[str, list[tuple[float, int]]]:
    gained, lost = "a worker joins, or resumes after a pause", "a worker is killed or paused"
    results = defaultdict(list)
    for _ in range(workers):
        fleet.start()
    fleet.settle()
    for _ in range(rounds):
        fleet.send(fleet.running[0], signal.SIGKILL)
        results[lost].append(fleet.settle())
        fleet.start()
        results[gained].append(fleet.settle())
        paused = fleet.running[workers // 2]
        fleet.send(paused, signal.SIGSTOP)
        results[lost].append(fleet.settle())
        fleet.send(paused, signal.SIGCONT)
        results[gained].append(fleet.settle())
    for pid in fleet.running[: workers // 4]:
        fleet.send(pid, signal.SIGKILL)
    results["a quarter of the workers are killed (one round)"].append(fleet.settle())
    return results


def span(figures: tuple[float, ...], spec: str) -> str:
    low, high = format(min(figures), spec), format(max(figures), spec)
    return low if low == high else f"{low} to {high}"


def main(url: str, partitions: int, workers: int, rounds: int) -> None:
    with tempfile.NamedTemporaryFile() as log:
        try:
            results = disturb(Fleet(url, partitions, log.name), workers, rounds)
        finally:
            for process in multiprocessing.active_children():
                process.kill()
    for event, each in results.items():
        seconds, moved = zip(*each, strict=True)
        print(event, span(seconds, ".1f"), span(moved, "d"), sep="\t")


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
