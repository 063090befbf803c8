"""Tortures the locks of other projects and of leasehold in the same way, and prints a table.

    torture.py [PEER…] [--seed N] [--rounds N] [--ttl SECONDS] [--together N] [--keep DIRECTORY]
               [--write PAGE]

PEER is a name in `PEERS` below. Without a name, all of them are tortured. Each peer has servers of
its own, and three workers that want one lock (toil.py, toil.js, toil.rs, Toil.java). In each round,
the worker that holds the lock meets each fault once. The seed decides the order, the moments and
the lengths:

kill      the process that holds the lock gets SIGKILL
pause     all processes of the worker stand still for longer than the TTL
cut       the connections of the worker deliver nothing for longer than the TTL, then everything
restart   a server crashes and starts again; Redis has kept nothing, PostgreSQL everything but the
          locks, the others everything

If this process itself stands still for a tenth of the TTL, the present fault does not count.

--together runs so many peers at the same time. --keep keeps the logs, what the workers wrote
(`number`), and what they said (`history`, which a peer gets when it is done). --write also puts the
table into a page, such as docs/peers.md. $LEASEHOLD is the program, $TOIL_RS is the built toil.rs,
and $LEASEHOLD_PEERS_DIR has the libraries, as in ./test.

The exit code is 2 if a fence did not grow, and 1 if a peer could not be tested to the end. The
table is printed all the same, and the reason after it.
"""

import argparse
import filecmp
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from judge import FAULTS, is_broken, judge, page_around, read, table, write
from servers import BOUND, JAVA, Server, class_path

HERE = os.path.dirname(os.path.abspath(__file__))
INSTALLED = os.environ.get("LEASEHOLD_PEERS_DIR", os.path.join(HERE, "../../target/peers"))
TOIL = [os.path.join(INSTALLED, "venv/bin/python"), os.path.join(HERE, "toil.py")]
UNDER_LOCK = [*TOIL, "command"]
TOIL_RS = os.environ.get("TOIL_RS", os.path.join(HERE, "../../target/debug/examples/toil"))
LEASEHOLD = os.environ.get("LEASEHOLD", os.path.join(HERE, "../../target/release/leasehold"))


def leasehold(url):
    def command(at, ttl, home):
        run = [LEASEHOLD, "--quiet", "run", "--ttl", f"{ttl}s"]
        store = url.format(at=at, ttl=ttl, home=home)
        return [*TOIL, "loop", *run, "--store", store, "torture", "--", *UNDER_LOCK]

    return command


def toil(library, place="{at}"):
    return lambda at, ttl, home: [*TOIL, library, place.format(at=at, home=home)]


def etcdctl(at, ttl, home):
    lock = ["etcdctl", "--endpoints", at, "lock", "--ttl", str(ttl), "torture"]
    return [*TOIL, "loop", *lock, *UNDER_LOCK]


# The server, how many of them, and the command of a worker. Redlock wants independent servers.
PEERS = {
    "redis-py": ("redis", 1, toil("redis-py")),
    "python-redis-lock": ("redis", 1, toil("python-redis-lock")),
    "node-redlock": ("redis", 3, lambda at, ttl, home: ["node", f"{HERE}/toil.js", at]),
    "rslock": ("redis", 3, lambda at, ttl, home: [TOIL_RS, at]),
    "psycopg": ("postgres", 1, toil("psycopg", "postgres@{at}/postgres")),
    "etcdctl": ("etcd", 1, etcdctl),
    "kazoo": ("zookeeper", 1, toil("kazoo")),
    "curator": ("zookeeper", 1, lambda at, ttl, home: [*JAVA, "-cp", class_path(home), "Toil", at]),
    "flock": (None, 0, lambda at, ttl, home: [*TOIL, "loop", "flock", f"{home}/lock", *UNDER_LOCK]),
    "filelock": (None, 0, toil("filelock", "{home}/lock")),
    "leasehold-redis": ("redis", 1, leasehold("redis://{at}")),
    "leasehold-redis-grace": ("redis", 1, leasehold("redis://{at}?quarantine={ttl}s")),
    "leasehold-redlock": ("redis", 3, leasehold("redlock://{at}")),
    "leasehold-postgres": ("postgres", 1, leasehold("postgres://postgres@{at}/postgres")),
    "leasehold-etcd": ("etcd", 1, leasehold("etcd://{at}")),
    "leasehold-zookeeper": ("zookeeper", 1, leasehold("zookeeper://{at}")),
    "leasehold-sqlite": (None, 0, leasehold("sqlite:{home}/locks.db")),
}


class Link:
    """A way to a server that can hold back all messages."""

    def __init__(self, port):
        self.to = ("127.0.0.1", port)
        self.is_open = threading.Event()
        self.is_open.set()
        self.door = socket.create_server(("127.0.0.1", 0), backlog=100)
        self.address = f"127.0.0.1:{self.door.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            near, _ = self.door.accept()
            self.is_open.wait()
            try:
                far = socket.create_connection(self.to)
            except OSError:
                near.close()
                continue
            for one, other in ((near, far), (far, near)):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.pump, args=(one, other), daemon=True).start()

    def pump(self, one, other):
        try:
            while data := one.recv(65536):
                self.is_open.wait()
                other.sendall(data)
        except OSError:
            pass
        for end in (one, other):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


class Worker:
    """A process that wants the lock again and again, with the processes below it."""

    def __init__(self, number, command, links, home, ttl, history):
        self.number, self.links, self.home, self.history = number, links, home, history
        self.command = command(",".join(link.address for link in links), ttl, home)
        self.mark = f"TORTURE_WORKER={home}/{number}"
        own = {"TORTURE_HOME": home, "TORTURE_TTL": str(ttl), "TORTURE_WORKER": f"{home}/{number}"}
        own |= {"NODE_PATH": f"{INSTALLED}/node/node_modules", "XDG_STATE_HOME": home}
        self.environment = os.environ | own | {"XDG_CONFIG_HOME": home}
        self.start()

    def start(self):
        with open(f"{self.home}/log", "ab") as log:
            self.process = subprocess.Popen(
                [*BOUND, *self.command], stdout=subprocess.PIPE, stderr=log, env=self.environment
            )
        self.locker, self.hold = self.process.pid, None
        self.reader = threading.Thread(target=self.read, args=(self.process,), daemon=True)
        self.reader.start()

    def read(self, process):
        for line in process.stdout:
            at, pid, word, *more = line.decode().split()
            self.history.append((int(at), self.number, int(pid), word, *more))
            if word == "locker":
                self.locker = int(more[0])
            else:
                self.hold = at if word == "held" else None

    def family(self):
        """All processes of the worker, also those that lost their parent."""
        found = []
        for name in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{name}/environ", "rb") as environment:
                    if self.mark.encode() in environment.read().split(b"\0"):
                        found.append(int(name))
            except OSError:
                pass
        return found

    def tell(self, what, pids):
        for pid in pids:
            try:
                os.kill(pid, what)
            except ProcessLookupError:
                pass

    def kill(self):
        """Kills the process that locks. If a program locks, its command may live on."""
        self.tell(signal.SIGKILL, [self.locker])
        if self.locker == self.process.pid:
            self.process.wait()
            self.start()

    def pause(self, seconds):
        """Stops parents first: leasehold continues its guardian if only the guardian is stopped.
        The second time is for processes that began meanwhile."""
        for _ in range(2):
            family = sorted(self.family())
            self.tell(signal.SIGSTOP, family)
        time.sleep(seconds)
        self.tell(signal.SIGCONT, family)

    def cut(self, seconds):
        for link in self.links:
            link.is_open.clear()
        time.sleep(seconds)
        for link in self.links:
            link.is_open.set()

    def stop(self):
        while family := self.family():
            self.tell(signal.SIGKILL, family)
            self.process.wait()
            time.sleep(0.01)
        self.reader.join()


class Torture:
    """One peer with its servers and its workers."""

    def __init__(self, peer, args, home, stalls):
        self.kind, self.count, self.command = PEERS[peer]
        self.peer, self.args, self.home, self.stalls = peer, args, home, stalls
        self.rand = random.Random(args.seed)
        self.history, self.servers, self.workers = [], [], []
        os.mkdir(home)

    def run(self):
        """Returns the judgement, and why the test did not come to its end."""
        failure = None
        try:
            self.work()
        except Exception as error:  # The other peers go on.
            failure = f"{self.peer} was not tested to the end: {error!r}"
            print(failure, file=sys.stderr, flush=True)
        with open(f"{self.home}/history", "w", encoding="ascii") as file:
            for event in sorted(self.history + self.stalls):
                file.write(" ".join(map(str, event)) + "\n")
        return judge(read(self.home)), failure

    def work(self):
        with open(f"{self.home}/number", "w", encoding="ascii") as file:
            file.write(f"{0:21}{0:21}{0:21}\n")  # The workers count on from this line.
        if self.peer == "curator":
            compiler = ["javac", "-cp", class_path(), "-d", self.home, f"{HERE}/Toil.java"]
            subprocess.run(compiler, check=True)
        try:
            for number in range(self.count):
                self.servers.append(Server(self.kind, f"{self.home}/server-{number}"))
            for number in range(3):
                links = [Link(server.port) for server in self.servers]
                given = (self.command, links, self.home, self.args.ttl, self.history)
                self.workers.append(Worker(number, *given))
            for number in range(self.args.rounds):
                self.round()
                print(f"{self.peer}: round {number + 1}", file=sys.stderr, flush=True)
        finally:
            self.history.append((time.monotonic_ns(), 0, 0, "end"))
            for one in self.workers + self.servers:
                one.stop()

    def round(self):
        faults = FAULTS if self.servers else FAULTS[:2]
        for kind in self.rand.sample(faults, len(faults)):
            seconds = self.args.ttl * self.rand.uniform(1.3, 1.8) + 0.5
            victim = self.holder(self.rand.uniform(0, self.args.ttl))
            self.history.append((time.monotonic_ns(), victim.number, 0, "fault", kind))
            if kind == "restart":
                server = self.rand.choice(self.servers)
                server.stop(of_postgres=signal.SIGQUIT)
                server.start()
            elif kind == "kill":
                victim.kill()
            else:
                getattr(victim, kind)(seconds)
            # As long as the longest work, so that a fault has no effect on the next one.
            time.sleep(2 * self.args.ttl + 0.5)

    def holder(self, seconds):
        """The first worker that holds the lock for so long."""
        end = time.monotonic() + 120
        while time.monotonic() < end:
            for worker in self.workers:
                if hold := worker.hold:
                    time.sleep(seconds)
                    if worker.hold == hold:
                        return worker
            time.sleep(0.001)
        raise RuntimeError("nobody held the lock for two minutes (see --keep)")


def watch(stalls, longest):
    """Notes when this process stood still, because the workers then did so, too."""
    last = time.monotonic_ns()
    while True:
        time.sleep(0.01)
        now = time.monotonic_ns()
        if now - last > longest * 1e9:
            stalls.append((now, 0, 0, "stall"))
            print(f"stood still for {(now - last) / 1e9:.2f} s", file=sys.stderr)
        last = now


def missing(peers):
    """The programs and libraries that are not there. Otherwise some peers would only fail after a
    quarter of an hour."""
    wanted, installed = f"{HERE}/requirements.txt", f"{INSTALLED}/venv/requirements.txt"
    if not (os.path.exists(installed) and filecmp.cmp(wanted, installed)):
        yield "the libraries in requirements.txt"
    for peer in peers:
        command = PEERS[peer][2]("", 0, "")
        # A program that locks is run by toil.py.
        program = command[3] if command[2:3] == ["loop"] else command[0]
        if not shutil.which(program):
            yield program


def arguments():
    parser = argparse.ArgumentParser()
    parser.add_argument("peers", nargs="*", metavar="PEER", help=", ".join(PEERS))
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--ttl", type=int, default=3)
    parser.add_argument("--together", type=int, default=1, metavar="N")
    parser.add_argument("--keep", metavar="DIRECTORY")
    parser.add_argument("--write", metavar="PAGE")
    args = parser.parse_args()
    if unknown := set(args.peers) - set(PEERS):
        parser.error(f"unknown: {', '.join(unknown)}; there are {', '.join(PEERS)}")
    args.peers = args.peers or list(PEERS)
    if absent := sorted(set(missing(args.peers))):
        sys.exit(f"missing: {', '.join(absent)}; see docs/how-it-is-tested.md")
    if args.write:
        page_around(args.write)  # This fails if the page has no place for the table.
    return args


def end(directory):
    """Ends at once. The servers and workers die with the threads that started them, and another
    program removes their files then."""
    os.execvp("sh", ["sh", "-c", 'sleep 1; rm -rf "$0"; exit 130', directory])


def main():
    args, stalls = arguments(), []
    threading.Thread(target=watch, args=(stalls, args.ttl / 10), daemon=True).start()
    with tempfile.TemporaryDirectory(prefix="torture-") as directory:
        for kind in (signal.SIGINT, signal.SIGTERM):
            signal.signal(kind, lambda *_: end(directory))
        at = os.path.abspath(args.keep or directory)
        os.makedirs(at, exist_ok=True)
        os.chmod(directory, 0o755)  # PostgreSQL runs as another user.
        tortures = [Torture(peer, args, f"{at}/{peer}", stalls) for peer in args.peers]
        with ThreadPoolExecutor(args.together) as pool:
            found = list(pool.map(Torture.run, tortures))
    judged = {peer: faults for peer, (faults, _) in zip(args.peers, found)}
    print(table(judged))
    if args.write:
        write(args.write, judged)
    broken = [peer for peer, faults in judged.items() if is_broken(faults)]
    failures = [failure for _, failure in found if failure]
    print("", *failures, *(f"{peer}: a fence did not protect" for peer in broken), sep="\n")
    sys.exit(2 if broken else 1 if failures else 0)


main()
