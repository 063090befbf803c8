"""The runner of play.py for the CLI."""

import json
import os
import subprocess
import sys

addresses, call, key, work, options = *sys.argv[1:5], json.loads(sys.argv[5])
store = addresses + (f"?ca={options['ca']}" if "ca" in options else "")
leasehold = [os.environ["LEASEHOLD_PROGRAM"], f"--store={store}"]
flags = [f"--ttl={options['ttl']}s", f"--wait={options['wait']}s" if options["wait"] else "--try"]
OUTCOMES = {
    **dict.fromkeys((69, 96), "unavailable"),
    **dict.fromkeys((75, 124), "busy"),
    **{0: "ok", 64: "invalid", 77: "denied", 94: "superseded", 97: "lost", 99: "failed"},
}
ARGUMENTS = {
    "lock": ["run", key],
    "newest": ["run", key, "--newest"],
    "locks": ["run", f"{key}/0", *(f"--and={key}/{number}" for number in range(1, 8))],
    "pool": ["run", "--any", f"{key},{key}/other"],
    "leader": ["elect", key],
    "job": ["once", key, "--version=1"],
    "id": ["idempotent", key],
}

if call == "acquire":
    done = subprocess.run([*leasehold, "acquire", key, *flags], stdout=subprocess.PIPE)
    if done.returncode == 0:
        grant = json.loads(done.stdout)
        print("deadline", grant["deadline_unix_ms"] / 1000, flush=True)
        done = subprocess.run([*leasehold, "release", key, "--token", grant["token"]])
    OUTCOMES[0] = "released"
else:
    flags = [flag for flag in flags if (call, flag) != ("job", "--try")]
    command = ["setpriv", "--pdeathsig", "KILL", *leasehold, *ARGUMENTS[call], *flags]
    done = subprocess.run([*command, "--", "sh", "-c", work])
print(OUTCOMES.get(done.returncode, f"exit code {done.returncode}"))
