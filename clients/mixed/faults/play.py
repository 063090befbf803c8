"""Plays each row of faults.table on the CLI and the four clients. Arguments: STORE [WORD…]

It needs root, and runs in the folder into which ../check.sh has built the Go and Java runners.
LEASEHOLD_PROGRAM is the CLI, the gateway and the child process of those runners.
LEASEHOLD_CHECKOUT selects the Python and Node clients of another release.

A runner gets the arguments ADDRESSES CALL KEY SCRIPT OPTIONS. It runs the shell script as its work,
and prints the outcome of the call on its last line.
"""

import os
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from scenarios import SCENARIOS
from scene import PROGRAM, TIED, Scene, eventually

HERE = pathlib.Path(__file__).absolute().parent
CLIENTS = pathlib.Path(os.environ.get("LEASEHOLD_CHECKOUT", HERE.parents[2])) / "clients"
JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
RUNNERS = {
    "CLI": [sys.executable, "-S", HERE / "cli.py"],
    "Python": ["env", f"PYTHONPATH={CLIENTS}/python", sys.executable, "-B", HERE / "runner.py"],
    "Node": ["node", HERE / "runner.mjs", CLIENTS / "node/leasehold-client.mjs"],
    "Go": ["env", "GORACE=atexit_sleep_ms=0", "./fault-runner"],
    "Java": ["java", *JVM_FLAGS, "-cp", "java", "FaultRunner"],
}
#: The scenarios that start a dozen clients.
CROWDED = "interrupted first runner"


def cases(words):
    for line in (HERE / "../../cases/faults.table").read_text().splitlines():
        if line and not line.startswith("#"):
            scenario, call, *outcomes = (cell.strip() for cell in line.split("|"))
            for client, expected in zip(RUNNERS, outcomes, strict=True):
                name = f"{client}: {scenario}: {call}"
                if all(word in name for word in words):
                    yield name, RUNNERS[client], SCENARIOS[scenario], call, expected


def main():
    store, *words = sys.argv[1:]
    log = pathlib.Path("faults-gateway.log")
    with log.open("w") as errors:
        serve = [*TIED, PROGRAM, "serve", "--no-auth", "--store", store, "--listen=127.0.0.1:0"]
        gateway = subprocess.Popen(serve, stderr=errors)
    eventually(lambda: "at http://" in log.read_text(), "the gateway")
    port = int(log.read_text().split("at http://127.0.0.1:")[1].split()[0])

    def passes(case):
        name, runner, scenario, call, expected = case
        with Scene(store, port, runner, call) as scene:
            try:
                outcome = scenario(scene)
                assert outcome == expected, f"{outcome}, not {expected}"
            except Exception as error:
                print(f"FAILED {name}: {error!r}\n{scene.errors()[-2000:]}", flush=True)
                return False
        return True

    # Most cases only wait. The crowded ones would overload the machine if they ran together.
    with ThreadPoolExecutor(15) as pool, ThreadPoolExecutor(1) as in_turn:
        results = [
            (in_turn if CROWDED in case[0] else pool).submit(passes, case) for case in cases(words)
        ]
        passed = [result.result() for result in results]
    gateway.terminate()
    gateway.wait()
    print(f"faults: {sum(passed)} passed, {len(passed) - sum(passed)} failed")
    sys.exit(0 if passed and all(passed) else 1)


main()
