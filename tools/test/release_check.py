"""Tests `tools/release-check.sh` in a small repository whose checks are stubs."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).parent.parent / "release-check.sh"

# Logs its call, and then runs whatever the test has put in $PLAN.
STUB = """#!/bin/sh
[ "$*" != --install ] || exit 0
echo "${0##*/}${*:+ $*}" >>"$CALLS"
eval "$PLAN"
"""


class ReleaseCheckTest(unittest.TestCase):
    def setUp(self):
        self.home = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.home)
        self.repo = self.home / "two words"
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.home),
            "CALLS": str(self.home / "calls"),
        }
        for name in ["test", "tools/release-examples.sh", "tools/beside.sh"]:
            self.write(name, STUB).chmod(0o755)
        shutil.copy(SCRIPT, self.repo / "tools")
        for name in ["README.md", "aaaa/data", "bbbb/data"]:
            self.write(f"tests/formats/{name}", "")
        self.write(".gitignore", "/target\n")
        self.git("init")
        self.commit("first")

    def write(self, name, text):
        path = self.repo / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def git(self, *args):
        identity = ["-c", "user.name=Test", "-c", "user.email=test@git.example"]
        subprocess.run(
            ["git", *identity, *args], cwd=self.repo, env=self.env, check=True, capture_output=True
        )

    def commit(self, code):
        self.write("code", code)
        self.git("add", "--all")
        self.git("commit", "--message", code)

    def start(self, *args, plan="", **variables):
        (self.home / "calls").write_text("")
        return subprocess.Popen(
            [self.repo / "tools/release-check.sh", *args],
            env={**self.env, "PLAN": plan, **variables},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def check(self, *args, **options):
        """Returns the exit code, and sets `output`, `results` and `calls`."""
        process = self.start(*args, **options)
        self.output = process.communicate(timeout=120)[0]
        rows = [line.split("|") for line in self.output.splitlines() if line.startswith("| ")]
        self.results = {row[1].strip(): row[4].strip() for row in rows[1:]}
        self.calls = (self.home / "calls").read_text().splitlines()
        return process.returncode

    def start_and_block(self, step):
        """Returns once the step is running. It stays blocked until its process group is killed."""
        fifo = self.home / "started"
        os.mkfifo(fifo)
        process = self.start(step, plan=f"echo >'{fifo}'; exec sleep 300")
        self.addCleanup(process.stdout.close)
        fifo.read_text()
        return process

    def test_every_step_runs_once(self):
        self.assertEqual(self.check(), 0, self.output)
        self.assertEqual(set(self.results.values()), {"passed"})
        self.assertEqual(len(set(self.calls)), len(self.results))
        expected = {
            "test --nightly",
            "test --platforms wine",
            "release-examples.sh",
            "beside.sh aaaa",
            "beside.sh bbbb",
        }
        self.assertLessEqual(expected, set(self.calls))
        self.assertEqual((self.check(), self.calls), (0, []))

    def test_only_the_failed_step_runs_again(self):
        self.assertEqual(self.check(plan='[ "$*" != --nightly ]'), 1)
        self.assertEqual(
            (self.results["nightly"], self.results["beside-bbbb"]), ("failed", "passed")
        )
        self.assertEqual((self.check(), self.calls), (0, ["test --nightly"]))
        self.assertEqual(self.results["nightly"], "passed on a retry (failures: 1)")

    def test_a_group_leaves_the_other_steps_not_run(self):
        self.assertEqual(
            (self.check("beside"), self.calls), (0, ["beside.sh aaaa", "beside.sh bbbb"])
        )
        self.assertEqual((self.check("--status"), self.calls), (1, []))
        self.assertEqual(self.results["examples"], "not run")

    def test_a_pass_does_not_count_for_another_commit(self):
        self.assertEqual(self.check("examples"), 0)
        self.commit("second")
        self.assertEqual(self.check("--status", "examples"), 1)
        self.assertEqual(self.results["examples"], "not run (passed on another commit)")
        self.assertEqual(
            (self.check("examples", plan="grep -q second code"), self.calls),
            (0, ["release-examples.sh"]),
        )

    def test_uncommitted_changes_are_rejected(self):
        self.assertEqual(self.check("examples"), 0)
        self.write("code", "edited")
        self.assertEqual((self.check("--status", "examples"), self.results), (64, {}))

    def test_a_commit_during_the_run_is_not_tested(self):
        author = "-c user.name=Test -c user.email=test@git.example"
        commit = f"git -C '{self.repo}' {author} commit -qam more"
        plan = f"echo second >>'{self.repo}/code' && {commit} && ! grep -q second code"
        self.assertEqual(self.check("beside", plan=plan), 0, self.output)
        self.assertEqual(self.check("--status", "beside"), 1)

    def test_a_step_that_changes_the_code_fails(self):
        plan = '[ "$*" != aaaa ] || { echo edited >code; exit; }; grep -q first code'
        self.assertEqual(self.check("beside", plan=plan), 1)
        self.assertEqual(
            (self.results["beside-aaaa"], self.results["beside-bbbb"]), ("failed", "passed")
        )

    def test_variables_that_skip_tests_are_cleared(self):
        plan = '[ -z "$LEASEHOLD_CASES$LEASEHOLD$CARGO_TARGET_DIR" ]'
        self.assertEqual(
            self.check(
                "nightly", plan=plan, LEASEHOLD_CASES="x", LEASEHOLD="x", CARGO_TARGET_DIR="x"
            ),
            0,
        )

    def test_a_killed_step_is_unfinished_and_runs_again(self):
        process = self.start_and_block("examples")
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        subprocess.run(
            ["flock", self.repo / "target/release-check/lock", "true"], check=True, timeout=60
        )
        self.assertEqual(
            (self.check("--status", "examples"), self.results["examples"]), (1, "unfinished")
        )
        self.assertEqual((self.check("examples"), self.calls), (0, ["release-examples.sh"]))

    def test_a_step_that_outlives_the_script_keeps_the_lock(self):
        process = self.start_and_block("examples")
        self.addCleanup(os.killpg, process.pid, signal.SIGKILL)
        process.kill()
        process.wait()
        self.assertEqual((self.check("nightly"), self.calls), (64, []))
        self.assertIn("another check is still running", self.output)

    def test_the_examples_rebuild_an_existing_cli(self):
        shutil.copy(SCRIPT.with_name("release-examples.sh"), self.repo / "tools")
        self.write("tools/older.sh", "latest_release() { echo HEAD; }")
        self.write("bin/cargo", STUB).chmod(0o755)
        for name in ["tools/install.sh", "tools/test/provide.sh"]:
            self.write(name, "")
        for name in ["docs/examples/run.py", "crates/operations/transactions.toml"]:
            self.write(name, "")
        self.commit("examples")
        self.write("target/release-check/clone/target/debug/leasehold", "from another commit")
        path = f"{self.repo / 'bin'}:{self.env['PATH']}"
        self.check("examples", PATH=path, TEST_POSTGRES_PORT="1", plan="exit 1")
        self.assertEqual(self.calls, ["cargo build --locked --workspace --all-features"])

    def test_an_unknown_step_is_rejected(self):
        self.assertEqual((self.check("examples", "nighty"), self.calls), (64, []))
        self.assertIn('no step "nighty"', self.output)


if __name__ == "__main__":
    unittest.main()
