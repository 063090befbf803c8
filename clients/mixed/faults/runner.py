"""The runner of play.py for the Python client."""

import json
import ssl
import subprocess
import sys
import time

import leasehold_client as leasehold

addresses, call, key, script, options = *sys.argv[1:5], json.loads(sys.argv[5])
tls = ssl.create_default_context(cafile=options.pop("ca")) if "ca" in options else None
timeout = options.pop("response_timeout", 15)
client = leasehold.Client(*addresses.split(","), tls=tls, response_timeout=timeout)
OUTCOMES = {
    leasehold.NotAcquired: "busy",
    leasehold.InProgress: "busy",
    leasehold.Unavailable: "unavailable",
    leasehold.Superseded: "superseded",
    leasehold.Lost: "lost",
    leasehold.JobFailed: "failed",
}


def work(held):
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "sh", "-c", script]) as command:
        try:
            while command.poll() is None:
                held.check()
                time.sleep(0.05)
        finally:
            command.kill()


def perform():
    if call == "acquire":
        held = client.acquire(key, **options)
        grace = options["ttl"] / 20
        print("deadline", time.time() + held.remaining() + grace, flush=True)
        return "released" if held.release() else "lost"
    if call == "job":
        skips = []
        client.run_job(key, work, version="1", on_skip=skips.append, **options)
        return "busy" if skips and skips[0].reason == "running" else "ok"
    if call == "id":
        client.run_idempotent(key, work, **options)
        return "ok"
    blocks = {
        "lock": lambda: client.lock(key, **options),
        "newest": lambda: client.lock(key, newest=True, **options),
        "locks": lambda: client.lock_all([f"{key}/{number}" for number in range(8)], **options),
        "pool": lambda: client.lock_any([key, f"{key}/other"], **options),
        "leader": lambda: client.lead(key, **options),
    }
    with blocks[call]() as held:
        work(held)
    return "ok"


try:
    print(perform())
except leasehold.Error as error:
    print(error, file=sys.stderr)
    print(OUTCOMES.get(type(error), f"error {error.status}"))
