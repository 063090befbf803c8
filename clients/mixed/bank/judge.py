"""A bank under faults: each transfer must take effect exactly once, and each balance be right.

    judge.py postgres|mysql          the short run, with each kind of fault
    judge.py postgres|mysql COUNT    so many transfers, and the faults at all steps

It runs in the folder of the workers, as ../check.sh builds them, and under clients/databases.sh.

The judge is the queue. It delivers each transfer twice, and repeats each delivery until it is
acknowledged. A round has two parts. First one fault hits a worker of each language, while a rival
in another language takes its locks. Then all workers compete for all accounts, with random faults.

A slow machine can end a lease before its fault. The judge then tries again with a new transfer.
"""

import asyncio
import random
import signal
import sys
import time
from collections import Counter, deque
from typing import NamedTuple

from books import ACCOUNTS, Books, Transfer
from relay import STEPS, Action, Trap
from workers import COMMANDS, TTL, Redis, Worker

SHORT_RUN = 100
DELIVERIES_PER_RANDOM_FAULT = 300
#: Seconds without an acknowledgement. MySQL waits 50 s for a row.
PATIENCE = 120
STALE = ("stale", "lost")
#: The other problems of a transaction report a mistake in a program.
HARMLESS = ("ack", "error", "killed", "blocked", "conflict", "commit-unknown", *STALE)


class Fault(NamedTuple):
    kind: str
    #: A step of the relay, or `released`: the call has returned, and its acknowledgement is lost.
    step: str
    #: The answers that a fenced worker may give in the first part of a round.
    answers: tuple[str, ...]


#: With plain locks, the first of these always loses an update, and the second repeats a transfer.
FATAL_FAULTS = [Fault("pause", "read", STALE), Fault("cut", "committed", ("commit-unknown",))]
SHORT_FAULTS = [
    *FATAL_FAULTS,
    Fault("kill", "debited", ("killed",)),
    Fault("kill", "committed", ("killed",)),
    Fault("pause", "recorded", ("ack",)),
    Fault("refuse", "recorded", ("conflict",)),
    Fault("restart", "locked", STALE),
]
KILLS = [Fault("kill", step, ("killed",)) for step in [*STEPS, "released"]]
ALL_FAULTS = [
    *SHORT_FAULTS,
    *(kill for kill in KILLS if kill not in SHORT_FAULTS),
    *(Fault("pause", step, STALE) for step in ["locked", "checked", "debited"]),
    Fault("pause", "claimed", ("blocked", *STALE)),
    Fault("pause", "credited", ("ack", "lost")),
    Fault("pause", "committed", ("ack",)),
    Fault("cut", "recorded", ("commit-unknown",)),
    Fault("restart", "read", ("ack", "lost")),
    Fault("restart", "recorded", ("ack",)),
]
ACTIONS: dict[str, Action] = {"cut": "cut", "refuse": "refuse"}


class Breach(Exception):
    """A promise is broken."""


class Bank:
    def __init__(self, dialect: str, watchdog: asyncio.Timeout) -> None:
        self.books, self.redis, self.watchdog = Books(dialect), Redis(), watchdog
        self.workers = [Worker(it, self.redis, self.books) for it in 2 * list(COMMANDS)]
        self.mode, self.random = "fenced", random.Random(1)
        self.queue: deque[Transfer] = deque()
        self.answers: Counter[str] = Counter()
        self.hits: Counter[tuple[str, Fault]] = Counter()

    def order(self, source: int, target: int) -> Transfer:
        """Queues one copy of a new transfer. The caller delivers the other copy."""
        transfer = Transfer(len(self.books.transfers), source, target, self.random.randint(1, 999))
        self.books.transfers.append(transfer)
        self.queue.append(transfer)
        return transfer

    async def deliver(self, worker: Worker, transfer: Transfer) -> str:
        answer = await worker.ask(" ".join(map(str, [self.mode, *transfer])))
        self.answers[answer] += 1
        if answer not in HARMLESS:
            raise Breach(f"{worker.language} answered {transfer} with: {worker.last_answer}")
        if answer != "ack":
            await asyncio.sleep(0.05)
        elif self.books.effects(transfer) == 0:  # The second copy would hide this from the audit.
            raise Breach(f"{worker.language} acknowledged {transfer}, which has no effect")
        else:
            self.watchdog.reschedule(asyncio.get_running_loop().time() + PATIENCE)
        return answer

    async def deliver_until_ack(self, worker: Worker, transfer: Transfer) -> None:
        while await self.deliver(worker, transfer) != "ack":
            pass

    async def overtake(self, rival: Worker, transfer: Transfer, step: str) -> asyncio.Task[None]:
        """Returns when the rival has the victim's locks, which proves that the victim has lost
        them. Until the victim's work is done, the rival has another transfer, and then the same."""
        if step not in ("credited", "recorded", "committed", "released"):
            transfer = self.order(transfer.source, transfer.target)
        delivery = asyncio.create_task(self.deliver_until_ack(rival, transfer))
        if self.mode == "plain" or step == "locked":  # The victim has locked no row.
            await delivery
            return delivery
        trap = rival.relay.trap = Trap("locked")
        trap.action.set_result("pass")
        await asyncio.wait([trap.reached, delivery], return_when=asyncio.FIRST_COMPLETED)
        # The victim's rows must stop the rival. If they do not, it needs time to do harm.
        await asyncio.wait([delivery], timeout=0.15)
        return delivery

    async def strike(
        self, victim: Worker, transfer: Transfer, fault: Fault, rival: Worker | None = None
    ) -> str | None:
        """Delivers with a fault. Returns the answer, or None if the step was not reached."""
        trap = Trap(fault.step)
        victim.relay.trap = trap if fault.step in STEPS else None
        delivery = asyncio.create_task(self.deliver(victim, transfer))
        await asyncio.wait([trap.reached, delivery], return_when=asyncio.FIRST_COMPLETED)
        victim.relay.trap = None
        if delivery.done() and (fault.step, delivery.result()) != ("released", "ack"):
            trap.action.set_result("pass")
            if delivery.result() != "ack":
                self.queue.append(transfer)
            return None

        self.hits[victim.language, fault] += 1
        if fault.kind == "kill":
            await victim.kill()
            await victim.start()
        elif fault.kind == "pause":
            victim.send(signal.SIGSTOP)
        elif fault.kind == "restart":
            self.redis.kill()
            self.redis.start()
        rivalry = None
        if rival and fault.kind not in ACTIONS:
            rivalry = await self.overtake(rival, transfer, fault.step)
        if fault.kind == "pause":
            await asyncio.sleep(0 if rival else 1.2 * TTL)
            victim.send(signal.SIGCONT)
        # The statement of a dead worker also arrives, and may be its COMMIT.
        trap.action.set_result(ACTIONS.get(fault.kind, "pass"))
        await delivery
        if rivalry:
            await rivalry
        answer = "killed" if fault.kind == "kill" else delivery.result()
        if answer != "ack":
            self.queue.append(transfer)
        return answer

    async def hit_each_language(self, fault: Fault) -> list[Transfer]:
        """Each language has two accounts of its own here. Returns the transfers of the victims."""
        count = len(COMMANDS)
        shift = self.random.randrange(1, count)

        async def hit(at: int) -> Transfer:
            victim, rival = self.workers[at], self.workers[count + (at + shift) % count]
            for _ in range(50):
                transfer = self.order(2 * at, 2 * at + 1)
                if answer := await self.strike(victim, transfer, fault, rival):
                    if self.mode == "fenced" and answer not in fault.answers:
                        raise Breach(f"{victim.language} answered {fault}: {victim.last_answer}")
                    return transfer
            raise RuntimeError(f"{fault} never hit {victim.language}: {victim.last_answer}")

        return await asyncio.gather(*map(hit, range(count)))

    async def empty_queue(self, faults: list[Fault]) -> None:
        async def consume(worker: Worker) -> None:
            while self.queue:
                transfer = self.queue.popleft()
                if faults and self.random.randrange(DELIVERIES_PER_RANDOM_FAULT) == 0:
                    await self.strike(worker, transfer, self.random.choice(faults))
                elif await self.deliver(worker, transfer) != "ack":
                    self.queue.append(transfer)

        await asyncio.gather(*map(consume, self.workers))

    async def must_hold(self, count: int, faults: list[Fault]) -> None:
        began = time.monotonic()
        for rounds, fault in enumerate(faults, 1):
            await self.hit_each_language(fault)
            while len(self.books.transfers) < count * rounds // len(faults):
                transfer = self.order(*self.random.sample(ACCOUNTS, 2))
                # Some copies are delivered at the same time, and some one after the other.
                self.queue.insert(-self.random.randint(1, 30), transfer)
            await self.empty_queue(faults)
            not_once, wrong = self.books.audit()
            if not_once or wrong:
                raise Breach(f"after {fault}: not exactly once: {not_once}; wrong: {wrong}")
            done = f"{len(self.books.transfers)} transfers are right"
            print(f"{self.books.dialect}: {fault.kind} at `{fault.step}`, {done}", flush=True)
        lines = [
            f"{self.books.dialect}, fenced: each of {len(self.books.transfers)} transfers took "
            f"effect once, and all balances are right ({time.monotonic() - began:.0f} s)",
            f"{self.answers.total()} deliveries: {listed(self.answers)}",
        ]
        for language in COMMANDS:
            kinds = Counter(fault.kind for it, fault in self.hits.elements() if it == language)
            lines.append(f"faults of {language}: {listed(kinds)}")
        print("\n    ".join(lines), flush=True)

    async def must_fail(self) -> None:
        """Repeats the first rounds with plain locks. The audit must convict each language."""
        self.mode = "plain"
        for fault in FATAL_FAULTS:
            victims = await self.hit_each_language(fault)
            await self.empty_queue([])
            not_once, wrong = self.books.audit()
            for language, transfer in zip(COMMANDS, victims, strict=True):
                if not (transfer.source in wrong if fault.step == "read" else transfer in not_once):
                    raise Breach(f"the audit misses the harm of {fault} to {language}'s plain lock")
        print(
            f"{self.books.dialect}, plain: fails as it must, with {len(not_once)} repeated "
            f"transfers, and lost updates in {len(wrong)} accounts"
        )


def listed(counts: Counter[str]) -> str:
    return ", ".join(f"{count} {name}" for name, count in sorted(counts.items()))


async def main(dialect: str, count: int, faults: list[Fault]) -> None:
    async with asyncio.timeout(PATIENCE) as watchdog:
        bank = Bank(dialect, watchdog)
        for worker in bank.workers:
            await worker.start()
        try:
            await bank.must_hold(count, faults)
            await bank.must_fail()
        finally:
            for worker in bank.workers:
                worker.send(signal.SIGKILL)
            bank.redis.kill()
            await asyncio.gather(*(worker.process.wait() for worker in bank.workers))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["postgres" | "mysql" as name]:
            asyncio.run(main(name, SHORT_RUN, SHORT_FAULTS))
        case ["postgres" | "mysql" as name, number] if number.isdecimal():
            asyncio.run(main(name, int(number), ALL_FAULTS))
        case _:
            sys.exit(__doc__)
