"""A real Prometheus scrapes gunicorn, and evaluates the shipped alerts and the dashboard."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
import urllib.request
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from tests.site import PATIENCE, in_thread, kept_port, patient, until

DOCS = pathlib.Path(os.environ["CHECKOUT"], "docs")
APP = """
import os
from leasehold_client import Client

client, name = Client(os.environ["STORE"], metric_keys=["orders/*", "office/*"]), os.environ["NAME"]
if name == "used":  # the master then has figures, too
    client.acquire("migrate").release()

def app(environ, start_response):
    path, fence = environ["PATH_INFO"], None
    if path == "/metrics":
        return metrics_app(environ, start_response)
    if path == "/work":
        client.acquire(f"gate/{name}").release()
        client.acquire(f"orders/{os.getpid()}", ttl=9).check()
        with client.lead(f"office/{name}") as leader:
            fence = leader.fence
    with client.lock(f"orders/{name}"):
        client.take(f"rate/{name}", "1000/s")
        client.run_job(f"job/{os.getpid()}", str, version="1")
    if path == "/lose":
        held = client.acquire(f"orders/lost/{name}")
        client.break_lock(held.key)
        held.release()
    start_response("200 OK", [])
    return [f"[{os.getpid()}, {fence or 0}]".encode()]
"""
SERVERS = {"plain": [], "preloaded": ["--preload"], "used": ["--preload"]}


def get(port: int, path: str) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{port}/{path}", timeout=PATIENCE) as answer:
        return answer.read().decode()


def figures(port: int) -> tuple[float, ...]:
    """The grants and the holds of orders, and the term."""
    families = text_string_to_metric_families(get(port, "metrics"))
    found = {(it.name, it.labels.get("key")): it.value for each in families for it in each.samples}
    names = (("wait_seconds_count", "orders"), ("held", "orders"), ("term", "office"))
    return tuple(found.get((f"leasehold_{name}", f"{key}/*"), 0) for name, key in names)


class WorkersTest(unittest.TestCase):
    def setUp(self) -> None:
        self.addCleanup((folder := tempfile.TemporaryDirectory()).cleanup)
        self.folder, self.prometheus = pathlib.Path(folder.name), kept_port()
        page = (DOCS.parent / "clients/python/REFERENCE.md").read_text()
        setup = re.search(r"### Several workers.*?```python\n(.*?)```", page, re.S)[1]
        (self.folder / "web.py").write_text(setup + APP)
        self.ports = {name: self.gunicorn(name) for name in SERVERS}
        jobs = [
            {"job_name": name, "static_configs": [{"targets": [f"127.0.0.1:{port}"]}]}
            for name, port in self.ports.items()
        ]
        often = {"scrape_interval": "1s", "evaluation_interval": "1s"}
        rules = [str(DOCS / "prometheus/alerts.yml")]
        config = {"global": often, "rule_files": rules, "scrape_configs": jobs}
        (self.folder / "prometheus.yml").write_text(json.dumps(config))
        flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error"]
        self.start("prometheus", *flags, f"--web.listen-address=127.0.0.1:{self.prometheus}")

    def start(self, *command: str, **options: Any) -> None:
        lifeline = ["setpriv", "--pdeathsig", "KILL"]
        process = subprocess.Popen(
            [*lifeline, *command], cwd=self.folder, start_new_session=True, **options
        )
        self.addCleanup(process.wait)
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)

    def gunicorn(self, name: str) -> int:
        (shared := self.folder / name).mkdir()
        env = {**os.environ, "NAME": name, "PROMETHEUS_MULTIPROC_DIR": str(shared)}
        with socket.create_server(("127.0.0.1", 0)) as server:
            flags = [
                f"--bind=fd://{server.fileno()}",
                "--workers=2",
                "--timeout=0",
                "--no-control-socket",
            ]
            command = [sys.executable, "-m", "gunicorn", "web:app", *flags, *SERVERS[name]]
            self.start(*command, env=env, pass_fds=[server.fileno()])
            return server.getsockname()[1]

    def query(self, expression: str) -> list[float]:
        with contextlib.suppress(OSError):  # it starts
            answer = get(self.prometheus, f"api/v1/query?query={urllib.parse.quote(expression)}")
            return [float(it["value"][1]) for it in json.loads(answer)["data"]["result"]]
        return []

    def work_in_both(self, name: str) -> dict[int, int]:
        """Each worker gets two grants and keeps one. Returns the term of each process."""
        with patient(os.environ["STORE"]) as client, client.lock(f"gate/{name}") as gate:
            answers = [in_thread(get, self.ports[name], "work") for _ in range(2)]
            until(lambda: len(client.inspect(gate.key)["waiters"]) == 2)
        return dict(json.loads(it.result(PATIENCE)) for it in answers)

    def replace_the_workers(self, name: str) -> None:
        port, terms = self.ports[name], self.work_in_both(name)
        until(lambda: figures(port) == (4, 2, max(terms.values())))
        until(lambda: self.query(f'leasehold_margin_ratio_count{{job="{name}"}}'))
        recycled = json.loads(get(port, "lose"))[0]
        os.kill(recycled, signal.SIGTERM)
        (killed,) = terms.keys() - {recycled}
        until(lambda: figures(port) == (6, 1, terms[killed]))
        os.kill(killed, signal.SIGKILL)
        until(lambda: figures(port) == (6, 0, 0))
        terms = self.work_in_both(name)
        until(lambda: figures(port) == (10, 2, max(terms.values())))

    def test_the_figures_are_those_of_all_workers(self) -> None:
        for scene in [in_thread(self.replace_the_workers, name) for name in SERVERS]:
            scene.result()
        until(lambda: self.query('leasehold_wait_seconds_count{key="orders/*"}') == [10] * 3)
        for name in ("acquisitions_total", "wait_seconds_bucket", "request_seconds_count"):
            self.assertEqual(self.query(f"sum(resets(leasehold_{name}[1h]))"), [0])
        until(lambda: self.query('ALERTS{alertname="LeaseholdLockLost",key="orders/*"}'))
        self.assertEqual(self.query("sum(leasehold_losses_total)"), [3])
        alerts = (DOCS / "prometheus/alerts.yml").read_text()
        for bucket in re.findall(r"\w+_bucket\{.*?\}", alerts):
            self.assertTrue(self.query(bucket), bucket)
        dashboard = (DOCS / "prometheus/dashboard.json").read_text()
        for quoted in re.findall(r'"expr": (".*")', dashboard):
            # These need a gateway, a failing store, a whole minute, or ids.
            if not re.search("leasehold_http|answered|changes|leasehold_idempotency", quoted):
                panel = re.sub(r"\$\w+", ".*", json.loads(quoted).replace("$__rate_interval", "5m"))
                with self.subTest(panel):
                    until(lambda panel=panel: any(it >= 0 for it in self.query(panel)))
        text = get(self.ports["used"], "metrics")
        subprocess.run(["promtool", "check", "metrics"], input=text, text=True, check=True)
