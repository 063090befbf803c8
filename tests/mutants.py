"""Breaks the scripts of the stores one place at a time, and lists what the tests miss.

    mutants.py [--sample N] [--jobs N] [--limit SECONDS] [--tests PATTERN]
               [--only TEXT | --write FILE] STORE…

STORE is redis, redlock, postgres or sqlite. A mutant has the same length as the original, so it is
written into a copy of the built tests, and nothing is compiled. A mutant is caught if one test of
its store fails twice. The tests that caught other mutants run first. If no test fails, the mutant
survives: a test is missing, or the place is only about speed.

--sample  tries so many mutants of each store, the same each time, and all known survivors
--jobs    runs so many tests at the same time
--limit   gives up a mutant after so many seconds, and counts it as a survivor
--tests   runs only the tests whose names match this regular expression
--only    tries only the mutants whose changed line contains this text, as after a new test
--write   lists the survivors in this Markdown file, and keeps the explanations that are there

INT and TERM end the work early, and the mutants until then count.
"""

import argparse
import asyncio
import collections
import contextlib
import errno
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

REPOSITORY = pathlib.Path(__file__).resolve().parent.parent
STORES = REPOSITORY / "crates/stores"
SOURCES = {
    "redis": ["redis/src/scripts/*.lua"],
    "redlock": ["redlock/src/scripts/*.lua"],
    "postgres": ["postgres/src/*.sql"],
    "sqlite": ["sqlite/src/**/*.rs"],
}
# A case gives up after half a minute. A test that takes longer than this hangs.
HANGS = 60

# What is replaced, and by what. If a pattern has a group, only the group is replaced. A shorter text
# is padded with spaces, and a longer one takes the space before an operator.
BOTH = [
    (r" <=(?= )", " >"),
    (r" >=(?= )", " <"),
    (r" <(?= )", ">="),
    (r" >(?= )", "<="),
    (r"(?<=[\w)\]]) \+(?= )", " -"),
    (r"(?<=[\w)\]]) -(?= )", " +"),
    (r"\bmax(?=\()", "min"),
    (r"\bmin(?=\()", "max"),
]
ARGUMENTS = r"\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)"
LUA = [
    *BOTH,
    (r" ==(?= )", " ~="),
    (r" ~=(?= )", " =="),
    (r"(?<= )and(?= )", "or"),
    (r"(?<=[ )\]']) or(?= )", "and"),
    (r"\bnot ", ""),
    (r"\b(?:else)?if (?!false\b)(.{5,}) then\b", "false"),
    (r"\b(?:else)?if (?!true\b)(.{4,}) then\b", "true"),
    (r"'NX', ", ""),
    (r", 'KEEPTTL'", ""),
    (rf"^ *([\w.]+{ARGUMENTS})$", ""),
]
SQL = [
    *BOTH,
    (r" <>(?= )", " ="),
    (r"\b(?:WHERE|AND|OR|ON|IF|WHEN)(?: NOT)? [\w.?]+( =)(?= )", "<>"),
    (r"(?<= )(?<!BETWEEN \?\d )AND(?= )", "OR"),
    (r"(?<=[ )\]']) OR(?= )", "AND"),
    (r"\bNOT (?!NULL\b|EXISTS \w)", ""),
    (r"\bgreatest(?=\()", "least"),
    (r"\b(?:ELS)?IF (?!(?:NOT )?EXISTS \w)(.{5,}) THEN\b", "false"),
    (r"\b(?:ELS)?IF (?!(?:NOT )?EXISTS \w)(.{4,}) THEN\b", "true"),
    (r" FOR (?:KEY SHARE|UPDATE)\b(?! SKIP)", ""),
    (r"^ +((?:PERFORM|UPDATE|DELETE)\b[^;$]*;)$", ""),
]

# The tests that can notice a mutant of these scripts and functions.
NOTICING = {
    r"take(?!\(\))|take_permits": r"limiter|permit|an_atomic_take|checks_cost",
    r"life|reclaim|begin_life|note_end|keep|durable|raise_fences|reap": r"quarantine|reclaim|crash|restart|clock|fenc|copies|schema",
    r"life_grants_from|note_beginning|recovered|this_server|is_subscriber|service|lacks_standby": r"lives|standby|upgrade",
    r"amend": r"amend|downgrade|reads_on|note|slot|proclaim",
    r"reserve": r"reserve|task|thousand|fenc",
    r"revoke": r"revo[kc]|removed_externally|break|disturb|side_effects",
    r"inspect|line\(\)|keys": r"line|queue|names_the|inspect|seen|list|counts|told|examination|random",
    r"read|write|record|records|sweep": r"record|job|a_write|office|candidate|observer|slot|statistics|experience|version|limiter",
    r"enter_each|leave_each|enter_group|leave_group": r"batch|group",
    r"enter_all|lock_keys": r"many|one_step|enter_all|_keys|random",
}
# These tests cannot notice the other mutants. They are about servers, connections, files and rates.
ELSEWHERE = (
    r"\b(access|cluster|connect|examine|file|full|half_open|names|outage|replicas|sentinel|tls|urls|users)::"
    r"|limiter|permit|checks_cost|an_atomic_take|examination|every_case|rule_[89]"
)
# These tests repeat the suite with another server or another way to it, or only start a worker.
REPEATED = r"(valkey|shard|(redis|postgres)_(\d+|sentinel|cluster|pooler))::|the_test_program_is_a_worker"

Change = collections.namedtuple("Change", "file before after")
Mutant = collections.namedtuple("Mutant", "change line unit old new")


def texts(path):
    """The texts of a file that may be in the program, with the lines at which they begin."""
    source = path.read_text()
    if path.suffix != ".rs":
        return [(1, source)]
    found = []
    # Comments and characters may have quotes in them.
    for match in re.finditer(r"""//[^\n]*|'(?:\\.|[^\\'])'|"((?:[^"\\]|\\.)*)\"""", source, re.S):
        text = re.sub(r"\\\n\s*", "", match[1] or "").replace('\\"', '"')
        if re.search(r"\b(SELECT|UPDATE|INSERT|DELETE)\b", text):
            found.append((source.count("\n", 0, match.start()) + 1, text))
    return found


def without_prose(text):
    """The text with zeros for its comments, and for strings that have spaces."""
    keep = lambda part: part[0][0] == "'" and " " not in part[0]
    return re.sub(r"--.*|'[^'\n]*'", lambda part: part[0] if keep(part) else "\0" * len(part[0]), text)


def around(text, start, end):
    """The lines of a change. Of a long line, only some words before and after the change."""
    first, last = text.rfind("\n", 0, start) + 1, (text + "\n").find("\n", end)
    if start - first > 70:
        first = text.index(" ", start - 60) + 1
    if last - end > 70:
        last = text.rindex(" ", end, end + 60)
    return slice(first, last)


def mutants(store, program):
    """All mutants of a store, in an order that does not depend on the rest of the code."""
    found = {}
    for path in (path for pattern in SOURCES[store] for path in STORES.glob(pattern)):
        for first, text in texts(path):
            if text.encode() not in program:
                if path.suffix != ".rs":
                    print(f"{path} is not in the program, and has no mutants", file=sys.stderr)
                continue
            code = without_prose(text)
            for pattern, by in LUA if path.suffix == ".lua" else SQL:
                for match in re.finditer(pattern, code, re.M):
                    start, end = match.span(match.re.groups)
                    new = text[:start] + by.ljust(end - start) + text[end:]
                    seen = around(text, start, end)
                    change = Change(
                        str(path.relative_to(STORES)), *(" ".join(each[seen].split()) for each in (text, new))
                    )
                    if len(new.encode()) == len(text.encode()):
                        line = first + text.count("\n", 0, start)
                        functions = re.findall(r"FUNCTION leasehold\.(\w+)", code[:start])
                        unit = functions[-1] + "()" if functions else path.stem
                        found[change] = Mutant(change, line, unit, text.encode(), new.encode())
    # Without the folder of the sources, a sample stays the same if a crate has another layout.
    name = lambda mutant: repr(mutant.change).replace("/src/", "/", 1)
    return sorted(found.values(), key=lambda mutant: hashlib.sha256(name(mutant).encode()).digest())


def built():
    """The program with the tests of each store, by the name of its folder."""
    build = "cargo test --workspace --all-features --test *_store --no-run --message-format=json".split()
    said = subprocess.run(build, cwd=REPOSITORY, check=True, stdout=subprocess.PIPE, text=True).stdout
    programs = {}
    for line in said.splitlines():
        artifact = json.loads(line)
        if artifact.get("executable") and artifact["target"]["name"].endswith("_store"):
            programs[pathlib.Path(artifact["manifest_path"]).parent.name] = pathlib.Path(artifact["executable"])
    return programs


def noticing(unit, tests):
    """The tests that can notice a mutant of a script or function."""
    for units, names in NOTICING.items():
        if re.fullmatch(rf"(?:{units})(?:\(\))?", unit):
            return [test for test in tests if re.search(names, test)]
    return [test for test in tests if not re.search(ELSEWHERE, test)]


def open_when_idle(program):
    """Opens a program for writing. Killed processes may still run it for a moment."""
    for _ in range(1000):
        try:
            return open(program, "r+b")
        except OSError as error:
            if error.errno != errno.ETXTBSY:
                raise
            time.sleep(0.01)
    sys.exit(f"{program} still runs")


class Tests:
    """The tests of one store, in a copy of their program. The copy is also their other processes."""

    def __init__(self, program, folder, jobs, pattern):
        self.folder, self.jobs = folder, jobs
        # Some tests run processes of other users.
        folder.chmod(0o755)
        (folder / "tmp").mkdir()
        (folder / "tmp").chmod(0o1777)
        self.original, self.copy = program.read_bytes(), folder / program.name
        self.copy.write_bytes(self.original)
        self.copy.chmod(0o755)
        listed = subprocess.run([self.copy, "--list"], check=True, capture_output=True, text=True).stdout
        names = re.findall(r"^(.*): test$", listed, re.M)
        self.tests = [name for name in names if re.search(pattern, name) and not re.match(REPEATED, name)]
        if not self.tests:
            sys.exit(f"no test of {program} matches {pattern!r}")
        # The places of each text in the program.
        self.places = {}
        # How often a test caught a mutant, also for each unit; how long the test takes; and whether
        # it passes without a mutant.
        self.caught, self.seconds, self.sound = collections.Counter(), {}, set()
        self.unsound = 0
        # These compare each answer with the rule, so they catch most mutants.
        self.caught.update(test for test in self.tests if "random" in test)

    def replace(self, old, new):
        """Writes `new` where the original program has `old`."""
        if old not in self.places:
            self.places[old] = [match.start() for match in re.finditer(re.escape(old), self.original)]
        with open_when_idle(self.copy) as copy:
            for place in self.places[old]:
                copy.seek(place)
                copy.write(new)
        # Tests that were killed leave their files.
        for left in self.folder.glob("tmp/*"):
            shutil.rmtree(left, ignore_errors=True)

    async def passes(self, test):
        began = time.monotonic()
        process = await asyncio.create_subprocess_exec(
            self.copy, "--exact", test,
            env={**os.environ, "TMPDIR": str(self.folder / "tmp")},
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        try:
            return await asyncio.wait_for(process.wait(), HANGS) == 0
        except asyncio.TimeoutError:
            return False
        finally:
            if process.returncode is None:
                with contextlib.suppress(ProcessLookupError):  # It has just ended.
                    os.killpg(process.pid, signal.SIGKILL)
                await process.wait()
            self.seconds[test] = time.monotonic() - began

    async def first_failure(self, tests, end):
        """The first of these tests that fails. Removes the tests that pass."""
        waiting = collections.deque(tests)

        async def lane():
            while waiting:
                test = waiting.popleft()
                if not await self.passes(test):
                    return test
                tests.remove(test)

        lanes = [asyncio.create_task(lane()) for _ in range(self.jobs)]
        try:
            for ended in asyncio.as_completed(lanes, timeout=max(0, end - time.monotonic())):
                if failed := await ended:
                    return failed
        except asyncio.TimeoutError:
            return None
        finally:
            for lane in lanes:
                lane.cancel()
            await asyncio.gather(*lanes, return_exceptions=True)

    async def catch(self, mutant, limit):
        """The test that catches the mutant, and how many tests passed before."""
        self.replace(mutant.old, mutant.new)
        unit, end = mutant.unit, time.monotonic() + limit
        order = lambda test: (-self.caught[unit, test], -self.caught[test], self.seconds.get(test, 1))
        tests = sorted(noticing(unit, self.tests), key=order)
        count = len(tests)
        # A busy machine can make a test fail once.
        while (test := await self.first_failure(tests, end)) and await self.passes(test):
            tests.remove(test)
        self.replace(mutant.old, mutant.old)
        if test and test not in self.sound:
            if not await self.passes(test) and not await self.passes(test):
                print(f"{test} fails without a mutant, and is left out", file=sys.stderr)
                self.unsound += 1
                if self.unsound == 10:
                    sys.exit("ten tests fail without a mutant")
                self.tests.remove(test)
                return await self.catch(mutant, limit)
            self.sound.add(test)
        if test:
            self.caught.update([test, (unit, test)])
        return test, f"{count - len(tests)} of {count} tests"


# --- the list of survivors -----------------------------------------------------------------------

TITLE = """\
# Mutants

`tests/mutants.py` breaks the scripts of the stores one place at a time, and runs the tests of the
store that may notice it, for a limited time. None of them noticed these changes. Each change has a
reason, or needs a test.
"""
UNEXPLAINED = "Not explained yet."


def explanations(text):
    """The explanation of each survivor in the list."""
    found = re.findall(r"^`(.*)`\n\n```diff\n- (.*)\n\+ ?(.*)\n```\n\n((?:.+\n)+)", text, re.M)
    return {Change(*change): why for *change, why in found}


def section(store, tried, exist, survivors, known):
    """`survivors` has how many tests ran for each surviving change."""
    lines = [f"## {store}: {tried - len(survivors)} of {tried} are caught, {len(survivors)} survive\n"]
    if tried < exist:
        lines.append(f"{exist - tried} others were not tried.\n")
    for change, ran in sorted(survivors.items()):
        why = known.get(change, UNEXPLAINED)
        if why.startswith(UNEXPLAINED):
            why = f"{UNEXPLAINED} {ran} ran.\n"
        after = f"+ {change.after}".rstrip()
        lines.append(f"`{change.file}`\n\n```diff\n- {change.before}\n{after}\n```\n\n{why}")
    return "\n".join(lines)


def written(text, store, section):
    """The list with this section in the place of the old one."""
    head, *sections = re.split(r"^(?=## )", text or TITLE + "\n", flags=re.M)
    sections = {part.split()[1].rstrip(":"): part.rstrip() + "\n" for part in sections}
    sections[store] = section
    return head + "\n".join(sections.values())


async def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stores", nargs="+", choices=SOURCES, metavar="STORE")
    parser.add_argument("--sample", type=int, metavar="N")
    parser.add_argument("--jobs", type=int, metavar="N", default=6)
    parser.add_argument("--limit", type=float, metavar="SECONDS", default=45)
    parser.add_argument("--tests", metavar="PATTERN", default="")
    some = parser.add_mutually_exclusive_group()
    some.add_argument("--only", metavar="TEXT", default="")
    some.add_argument("--write", type=pathlib.Path, metavar="FILE")
    options = parser.parse_args()
    programs, table, stopped = built(), [], False
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)
    text = options.write.read_text() if options.write and options.write.exists() else ""
    known = explanations(text)
    for store in options.stores:
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            tests = Tests(programs[store], pathlib.Path(folder), options.jobs, options.tests)
            every = [mutant for mutant in mutants(store, tests.original) if options.only in mutant.change.after]
            if not every:
                sys.exit(f"no mutant of {store} contains {options.only!r}")
            again = [mutant for mutant in every if mutant.change in known]
            new = [mutant for mutant in every[: options.sample] if mutant.change not in known]
            survivors, tried, began = {}, 0, time.monotonic()
            try:
                for mutant in again + new:
                    start = time.monotonic()
                    test, passed = await tests.catch(mutant, options.limit)
                    if not test:
                        survivors[mutant.change] = passed
                    tried += 1
                    said = f"caught by {test}" if test else f"SURVIVES {passed}"
                    file, before, after = mutant.change
                    print(f"{tried}/{len(again + new)} {time.monotonic() - start:.1f} s {said}")
                    print(f"    {file}:{mutant.line}\n    - {before}\n    + {after}", flush=True)
            except asyncio.CancelledError:
                stopped = True
            seconds = (time.monotonic() - began) / max(1, tried)
            table.append((store, len(every), tried, len(survivors), seconds))
        # Without all known survivors, the list would lose explanations.
        if options.write and tried >= len(again):
            text = written(text, store, section(store, tried, len(every), survivors, known))
            options.write.write_text(text)
        if stopped:
            break
    print("\nstore      mutants  tried  survive  seconds for each")
    for row in table:
        print("{:10} {:7} {:6} {:8} {:17.1f}".format(*row))


if __name__ == "__main__":
    asyncio.run(main())
