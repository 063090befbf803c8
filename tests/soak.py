"""Lets leasehold work on each store for an hour, and checks that nothing grows.

    soak.py [STORE…] [--minutes N] [--rate N] [--out DIRECTORY]

STORE is a name in `STORES` below. Without a name, all stores are tested at the same time. Each
store has servers of its own, and two processes work on it until the end:

library   takes --rate locks a second with the library. It holds some of them for longer than a TTL
gateway   `leasehold serve` takes ten locks a second for a client that forgets some of them

The stores take turns with a fleet (`leasehold torture`). Its processes are killed, stopped and cut
off for a minute, and their locks are judged. Then a server of the store is stopped and started.

DIRECTORY gets each sample (soak.csv) and the plots (soak.svg). The exit code is 1 if something
grew, a rule was broken, or a process ended by itself. INT and TERM end the test early, and it
judges the time until then. $LEASEHOLD is the program.
"""

import argparse
import csv
import http.client
import itertools
import json
import math
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(f"{HERE}/peers")
from servers import BOUND, Server, reserve_port  # noqa: E402

LEASEHOLD = os.path.abspath(os.environ.get("LEASEHOLD", f"{HERE}/../target/release/leasehold"))
TTL = 3000  # milliseconds

# Servers keep their data when they are stopped, so that a restart hides no leftovers.
KEPT = ["--appendonly", "yes", "--appendfsync", "no"]
# The kind of the servers, their number and options, the URL, and how many keys take turns. Redis
# keeps the fence of a key for an hour, and ZooKeeper deletes at most 10,000 empty nodes a minute.
# In the other stores, each lock has a new key.
STORES = {
    "sqlite": ("sqlite", 0, [], "sqlite:{home}/locks.db", 10**9),
    "redis": ("redis", 1, KEPT, "redis://{at}", 3000),
    "redlock": ("redis", 3, KEPT, "redlock://{at}", 3000),
    "postgres": ("postgres", 1, [], "postgres://postgres@{at}/postgres", 10**9),
    "etcd": ("etcd", 1, ["--auto-compaction-retention", "1m"], "etcd://{at}", 10**9),
    "zookeeper": ("zookeeper", 1, [], "zookeeper://{at}", 3000),
}


def rows(tables):
    return " UNION ALL ".join(f"SELECT count(*) FROM {table}" for table in tables.split())


# For each kind, a command that shows the rows, keys or nodes of a store, and the bytes of its data.
CONTENT = {
    "sqlite": (
        f"sqlite3 -readonly locks.db '{rows('claims sessions records')}' && du -bc locks.db*",
        r"(?m)^(\d+)$",
        r"(\d+)\ttotal",
    ),
    "redis": ("redis-cli -p {port} INFO", r"keys=(\d+)", r"used_memory:(\d+)"),
    "postgres": (
        "psql -h 127.0.0.1 -p {port} -U postgres -Atc 'SET search_path = leasehold' -c '"
        + rows("lines sessions records kept_sessions kept_claims ended")
        + "' -c 'SELECT pg_database_size(current_database()) AS size' -x",
        r"count\|(\d+)",
        r"size\|(\d+)",
    ),
    "etcd": (
        "curl -sS http://127.0.0.1:{port}/metrics",
        r"\netcd_debugging_mvcc_keys_total (\S+)",
        r"\netcd_mvcc_db_total_size_in_use_in_bytes (\S+)",
    ),
    "zookeeper": (
        "exec 3<>/dev/tcp/127.0.0.1/{port} && echo mntr >&3 && grep zk_ <&3",
        r"zk_znode_count\t(\d+)",
        r"zk_approximate_data_size\t(\d+)",
    ),
}
COLOURS = {"library": "#DB6D28", "gateway": "#2F81F7", "store": "#A371F7"}
# The figures of library and gateway, then those of the store. Each may grow by a tenth and so much.
PANELS = {"memory, MB": 2, "open files": 5, "threads": 3, "tasks": 20}
PANELS |= {"server, MB": 10, "entries": 99, "data, MB": 5}


def look(command, *patterns, home=None):
    """The sums of the numbers that a command shows, as soon as the server has started."""
    again = ["bash", "-c", f"until {command}; do sleep 0.1; done"]
    options = {"capture_output": True, "text": True, "timeout": 120, "start_new_session": True}
    text = subprocess.run(again, cwd=home, **options).stdout
    return [sum(map(float, re.findall(pattern, text))) for pattern in patterns]


def usage(process):
    """The memory in MB, the open files and the threads of a process and its children."""
    command = f"for pid in $(ps -o pid= --pid {process.pid} --ppid {process.pid}); do"
    command += " cat /proc/$pid/status; echo files $(ls /proc/$pid/fd | wc -l); done"
    figures = look(command, r"RssAnon:\s+(\d+)", r"files (\d+)", r"Threads:\s+(\d+)")
    return round(figures[0] / 1024, 1), *figures[1:]


class Soak:
    """A store with its servers and its clients."""

    def __init__(self, name, rate, home):
        self.name, self.home = name, home
        self.kind, number, options, url, self.keys = STORES[name]
        os.mkdir(home)
        self.servers = [Server(self.kind, f"{home}/{index}", options) for index in range(number)]
        at = ",".join(f"127.0.0.1:{server.port}" for server in self.servers)
        self.url = url.format(at=at, home=home)
        self.port, self.keeper = reserve_port()
        self.samples, self.breaches, self.fleets, self.tasks = [], [], 0, 0
        self.is_over = False
        self.counts = {"library": Counter(), "gateway": Counter(), "fleet": Counter()}
        self.gateway = self.start("serve", "--no-auth", "--listen", f"127.0.0.1:{self.port}")
        self.library = self.start("__torture-worker", "churn", TTL, rate, self.keys)
        for work in (self.listen, self.ask):
            threading.Thread(target=work, daemon=True).start()

    def start(self, *arguments):
        own = {"LEASEHOLD_STORE": self.url, "LEASEHOLD_TORTURE_STORE": self.url}
        own |= {"XDG_CONFIG_HOME": self.home, "XDG_STATE_HOME": self.home}
        command = [*BOUND, LEASEHOLD, *map(str, arguments)]
        with open(f"{self.home}/log", "ab") as log:
            streams = {"stdout": subprocess.PIPE, "stderr": log, "text": True}
            options = {"cwd": self.home, "env": os.environ | own, "start_new_session": True}
            return subprocess.Popen(command, **streams, **options)

    def tell(self, breach):
        """Tells a breach at once, because the test may go on for hours."""
        self.breaches.append(breach)
        print(f"{self.name}: {breach}", file=sys.stderr, flush=True)

    def attempt(self, step, *arguments):
        """Takes a step. If it fails, the test of this store is over, and the others go on."""
        try:
            return step(*arguments)
        except (RuntimeError, subprocess.TimeoutExpired) as error:
            self.is_over = True
            self.tell(str(error))
            return None

    def listen(self):
        for line in self.library.stdout:
            word, self.tasks = line.split()
            self.counts["library"][word] += 1

    def ask(self):
        """Takes locks through the gateway, and forgets one in ten."""
        gateway = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        count = self.counts["gateway"]
        for number in itertools.count():
            time.sleep(0.1)
            path, head = f"/v1/locks/{number % self.keys}/", {"Content-Type": "application/json"}
            try:
                gateway.request("POST", path + "acquire", json.dumps({"ttl_ms": TTL}), head)
                token = json.loads(gateway.getresponse().read()).get("token")
                count["held"] += token is not None
                if token and number % 10:
                    gateway.request("POST", path + "release", json.dumps({"token": token}), head)
                    count["lost"] += b'"held":false' in gateway.getresponse().read()
            except (OSError, ValueError, http.client.HTTPException):
                gateway.close()  # The next request connects again.

    def send_fleet(self, seconds):
        look(f"curl -fsS http://127.0.0.1:{self.port}/readyz")
        self.fleets += 1
        # The seed is a part of the keys, so few seeds make few keys.
        options = ("--for", f"{seconds:.0f}s", "--workers", 3, "--seed", self.fleets % 3)
        return self.start("torture", "--json", *options, "--history", f"fleet-{self.fleets}.txt")

    def judge_fleet(self, fleet):
        """Counts the locks of a fleet that has ended, and restarts a server."""
        fleet.kill()  # Only a fleet that hangs still runs.
        said = {"broken": "it failed", "holds": 0, "lost": 0, "killed": 0}
        said |= json.loads(fleet.stdout.read() or "{}")
        if said["broken"]:
            self.tell(f"fleet {self.fleets}: {said['broken']}")
        self.counts["fleet"].update(held=said["holds"], lost=said["lost"], killed=said["killed"])
        if self.servers:
            server = self.servers[self.fleets % len(self.servers)]
            server.stop()
            server.start()
            self.counts["fleet"]["restarted"] += 1

    def sample(self, minutes):
        processes = {"library": self.library, "gateway": self.gateway}
        processes |= {f"server {server.port}": server.process for server in self.servers}
        for name, process in processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"the {name} ended with {process.returncode}")
        found = {"store": self.name, "minutes": round(minutes, 2), "locks": self.total("held")}
        metrics = f"curl -sS http://127.0.0.1:{self.port}/metrics"
        tasks = [int(self.tasks), *look(metrics, r"\nleasehold_tasks (\S+)")]
        for whose, process, tasks in zip(COLOURS, (self.library, self.gateway), tasks):
            for panel, figure in zip(PANELS, [*usage(process), tasks]):
                found[f"{panel}: {whose}"] = figure
        found["server, MB: store"] = sum(usage(server.process)[0] for server in self.servers)
        command, *patterns = CONTENT[self.kind]
        ports = [server.port for server in self.servers] or [None]
        seen = [look(command.format(port=port), *patterns, home=self.home) for port in ports]
        found["entries: store"] = sum(entries for entries, _ in seen)
        found["data, MB: store"] = round(sum(size for _, size in seen) / 2**20, 1)
        self.samples.append(found)

    def total(self, word):
        return sum(count[word] for count in self.counts.values())

    def judge(self):
        """Looks for growth: a straight line through the last two thirds of the samples rises."""
        if not self.samples or self.samples[-1]["minutes"] < 10:
            return  # It has not warmed up.
        rest = self.samples[len(self.samples) // 3 :]
        minutes = [sample["minutes"] for sample in rest]
        for name in list(rest[0])[3:]:
            figures = [sample[name] for sample in rest]
            slope = statistics.linear_regression(minutes, figures).slope
            growth = slope * (minutes[-1] - minutes[0])
            if growth > PANELS[name.split(": ")[0]] + statistics.fmean(figures) / 10:
                self.tell(f"{name} grew by {growth:.0f}")

    def stop(self):
        for process in (self.library, self.gateway):
            process.kill()
            process.wait()
        for server in self.servers:
            server.stop()


STYLE = """<style>
text { fill: #1F2328; font: 14px sans-serif } path { stroke: #D1D9E0 } rect { fill: #FFFFFF }
polyline { fill: none; stroke-width: 1.5 }
@media (prefers-color-scheme: dark) {
  text { fill: #E6EDF3 } path { stroke: #30363D } rect { fill: #0D1117 }
}</style><rect width="100%" height="100%"/>"""


def draw(soaks):
    """A row for each store, a column for each panel, and a line for each process."""
    svg, end = [STYLE], max(soak.samples[-1]["minutes"] for soak in soaks) or 1
    for x, (whose, colour) in zip((126, 226, 326), COLOURS.items()):
        svg.append(f'<text x="{x}" y="24" style="fill: {colour}">● {whose}</text>')
    for (row, soak), (column, panel) in itertools.product(enumerate(soaks), enumerate(PANELS)):
        # The beginning of the time, and the height of zero. A plot is 90 wide and 60 high.
        x, y = 126 + 132 * column, 130 + 84 * row
        names = {f"{panel}: {whose}": colour for whose, colour in COLOURS.items()}
        names = {name: names[name] for name in names if name in soak.samples[0]}
        most = max(sample[name] for sample in soak.samples for name in names) or 1
        unit = 10 ** math.floor(math.log10(most))
        mark = max(unit * step for step in (1, 2, 5) if unit * step <= most)
        texts = [(x, 56, "start", panel)] if row == 0 else []
        texts += [(8, y - 26, "start", soak.name)] if column == 0 else []
        if soak is soaks[-1]:
            texts += [(x, y + 24, "start", "0"), (x + 90, y + 24, "end", f"{end:.0f} min")]
        for figure in (0, mark):
            up = round(y - 60 * figure / most)
            svg.append(f'<path d="M{x} {up}h90"/>')
            texts.append((x - 4, up + 5, "end", f"{figure:g}"))
        svg += ['<text x="{}" y="{}" text-anchor="{}">{}</text>'.format(*text) for text in texts]
        for name, colour in names.items():
            # A hundred points are enough for a plot of this size.
            points = " ".join(
                f"{x + 90 * sample['minutes'] / end:.0f},{y - 60 * sample[name] / most:.1f}"
                for sample in soak.samples[:: len(soak.samples) // 100 + 1]
            )
            svg.append(f'<polyline points="{points}" style="stroke: {colour}"/>')
    size = f'viewBox="0 0 {126 + 132 * len(PANELS)} {y + 36}"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size}>', *svg, "</svg>", ""])


def write(soaks, out):
    """Writes the results until now, so that nothing is lost if this process is killed."""
    soaks = [soak for soak in soaks if soak.samples]
    if not soaks:
        return
    with open(f"{out}/soak.svg", "w", encoding="utf-8") as file:
        file.write(draw(soaks))
    with open(f"{out}/soak.csv", "w", encoding="utf-8") as file:
        table = csv.DictWriter(file, soaks[0].samples[0], lineterminator="\n")
        table.writeheader()
        table.writerows(itertools.chain.from_iterable(soak.samples for soak in soaks))


def work(soaks, minutes, out):
    """Samples all stores until the time is over, and sends a fleet to one store after the other."""
    stopped = []
    for kind in (signal.SIGINT, signal.SIGTERM):
        signal.signal(kind, lambda *_: stopped.append(True))
    began, soak, fleet = time.monotonic(), None, None
    length = min(60, 20 * minutes)
    while working := [one for one in soaks if not one.is_over]:
        left = began + 60 * minutes - time.monotonic()
        # A fleet that begins in time may end a little later. After five minutes, it hangs.
        if fleet and (fleet.poll() is not None or left < -300):
            soak.attempt(soak.judge_fleet, fleet)
            fleet = None
        if stopped or (left <= 0 and not fleet):
            break
        if not fleet and left > length:
            soak = min(working, key=lambda one: one.fleets)
            fleet = soak.attempt(soak.send_fleet, length)
        for one in working:
            if not one.is_over:
                one.attempt(one.sample, minutes - left / 60)
        write(soaks, out)
        time.sleep(min(10, length / 4))
    if fleet:
        fleet.kill()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("stores", nargs="*", metavar="STORE", help=", ".join(STORES))
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rate", type=int, default=280)
    parser.add_argument("--out", default=".", metavar="DIRECTORY")
    args = parser.parse_args()
    if unknown := set(args.stores) - set(STORES):
        parser.error(f"unknown: {', '.join(unknown)}; there are {', '.join(STORES)}")
    if not os.access(LEASEHOLD, os.X_OK):
        parser.error(f"{LEASEHOLD} is missing: cargo build --release -p leasehold-cli")
    os.makedirs(args.out, exist_ok=True)
    home = tempfile.mkdtemp(prefix="soak-")
    os.chmod(home, 0o755)  # PostgreSQL runs as another user.
    soaks = [Soak(name, args.rate, f"{home}/{name}") for name in args.stores or STORES]
    work(soaks, args.minutes, args.out)
    print("| store | locks | lost | processes killed | servers restarted |\n|---|---|---|---|---|")
    for soak in soaks:
        soak.judge()
        soak.stop()
        figures = [soak.total(word) for word in ("held", "lost", "killed", "restarted")]
        print(f"| {soak.name} |", " | ".join(f"{figure:,}" for figure in figures), "|")
    breaches = [f"{soak.name}: {breach}" for soak in soaks for breach in soak.breaches]
    if breaches:
        sys.exit("\n".join(["", *breaches, f"The data and the logs are in {home}"]))
    shutil.rmtree(home, ignore_errors=True)


if __name__ == "__main__":
    main()
