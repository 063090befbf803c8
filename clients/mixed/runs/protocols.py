"""The runners of play.py that use no client. The first argument is program, pipe or gateway."""

import itertools
import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

front, address, key, work, *pairs = sys.argv[1:]
given = dict(pair.split("=") for pair in pairs)
is_nested = given.pop("nested", None)
request = {name: value if name == "version" else json.loads(value) for name, value in given.items()}
PROGRAM, TTL = os.environ["LEASEHOLD_PROGRAM"], request.get("ttl_ms", 30_000) / 1000
told = []


class Problem(Exception):
    pass


def say(line):
    print(line, flush=True)


def program():
    leasehold = ["setpriv", "--pdeathsig", "KILL", PROGRAM, "--store", address]
    flags = [f"--{it[:-3].replace('_', '-')}={request[it]}ms" for it in given if it.endswith("_ms")]
    flags = [flag for flag in flags if flag != "--wait=0ms"] + [f"--grace={TTL / 20}s"]
    if "version" in request:
        flags.append(f"--version={request['version']}")
    if "migration" in request and "wait_ms" not in request:
        flags.append("--wait")
    ending = f"exit {int(work.startswith('throws'))}"
    trap = "" if work == "hangs" else f"echo heard; {ending}"
    rest = ending if work in ("returns", "throws") else "while :; do sleep 0.1; done"
    script = f"trap '{trap}' TERM; echo began; echo began >&2; {rest}"
    outer = [*leasehold, "run", key, "--"] if is_nested else []
    command = [*outer, *leasehold, "once", key, *flags, "--", "sh", "-c", script]
    signal.signal(signal.SIGTERM, lambda *_: told.append(True))
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as once:
        # A blocking read can miss a signal that comes together with the command's first line.
        while once.poll() is None and not told:
            time.sleep(0.05)
        once.terminate()
        said = once.stderr.read()
    reasons = {"is already done": "done", "is paused": "paused", "too recently": "too_soon"}
    if once.returncode == 0:
        return next((f"skip {it}" for words, it in reasons.items() if words in said), "ran")
    if once.returncode == 99:
        return "error job-failed" if "not tried again" in said else "error job-missed"
    codes = {1: "error work", 75: "skip running", 95: "error nested", 97: "error lost"}
    return {**codes, 124: "error held"}.get(once.returncode, f"error {once.returncode}: {said!r}")


def without_turn(answer):
    return f"skip {answer['reason']}" if answer["action"] == "skip" else f"error {answer['error']}"


def do_work(is_held):
    """Returns the fields of `end`."""
    signal.signal(signal.SIGTERM, lambda *_: told.append(True))
    say("began")
    while work not in ("returns", "throws") and not told and is_held():
        time.sleep(0.2)
    if work.endswith("at the loss"):
        say("heard")
    if work.startswith("throws") and not told:
        return {"ok": False, "failure_reason": os.environ.get("RUN_ERROR")}
    return {} if told else {"ok": True}


def after_end(report):
    return {True: "ran", False: "error work", None: "stopped"}[report.get("ok")]


def pipe():
    numbers, pipes = itertools.count(), {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}

    def ask(op, **fields):
        print(json.dumps({"id": next(numbers), "op": op, **fields}), file=child.stdin, flush=True)
        answer = next(it for it in map(json.loads, child.stdout) if "id" in it)
        if "problem" in answer:
            raise Problem(answer["problem"])
        return answer["value"]

    with subprocess.Popen([PROGRAM, "pipe"], text=True, **pipes) as child:
        ask("open", protocol=1, store=address)
        within = [ask("acquire", key=key)["holds"][0]["hold"]] if is_nested else []
        wait = {} if "migration" in request else {"wait_ms": 0}
        answer = ask("begin", key=key, within=within, **{**wait, **request})
        if "holds" not in answer:
            return without_turn(answer)
        hold = answer["holds"][0]["hold"]
        report = do_work(lambda: ask("remaining", holds=[hold])[0] > 0)
        if work == "hangs":
            time.sleep(600)
        ask("end", hold=hold, **report)
        return after_end(report)


def post(kind, verb, **body):
    url = f"{address}/v1/{kind}/{urllib.parse.quote(key, safe='')}/{verb}"
    asked = urllib.request.Request(url, json.dumps(body).encode())
    asked.add_header("Content-Type", "application/json")
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(asked) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        with error:
            problem = json.load(error)
        if "action" in problem:  # the job does not run
            return problem
        raise Problem(problem) from None


def gateway():
    """The waiting and `max_hold` are the caller's."""
    wait = request.pop("wait_ms", 50_000 * ("migration" in request)) / 1000
    until, max_hold = time.monotonic() + wait, request.pop("max_hold_ms", 10**9) / 1000
    outer = os.environ.get("LEASEHOLD_HOLDER", "outer")
    if is_nested:
        post("locks", "acquire", owner=outer)
    request["owner"] = f"inner in {outer}"
    while (answer := post("jobs", "begin", **request)).get("reason") == "running":
        if time.monotonic() >= until:
            break
        time.sleep(0.2)
    if answer["action"] != "run":
        return without_turn(answer)
    token, fence = answer["turn"]["token"], answer["turn"]["fence"]
    limit = time.monotonic() + max_hold - TTL / 20
    report = do_work(lambda: time.monotonic() < limit and post("locks", "renew", token=token))
    has_reached = time.monotonic() >= limit
    recorded = post("jobs", "end", token=token, fence=fence, reached_max_hold=has_reached, **report)
    if work == "hangs":
        time.sleep(600)
    return after_end(report) if recorded["ok"] == report.get("ok") else "error lost"


try:
    say({"program": program, "pipe": pipe, "gateway": gateway}[front]())
except Problem as problem:
    say(f"error {problem.args[0]['type'].partition('#')[2]}")
