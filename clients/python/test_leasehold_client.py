"""Tests of the client against real gateways.

The test `outside` of the program runs them, and sets LEASEHOLD (the program), STORE (a URL) and
CERTIFICATES (a folder).
Most cases wait for leases. So the files in `tests` and `../cases` run at the same time, each in a
process of its own and over a store of its own. A file also runs alone: `python3 -m unittest
tests.jobs`, or `CASES=../cases/jobs.txt python3 -m unittest tests.steps`. check.sh runs
the tests of the native engine.
"""

import os
import pathlib
import re
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor

HERE = pathlib.Path(__file__).parent
FILES = sorted(set(HERE.glob("tests/*.py")) - set(HERE.glob("tests/[_s]*.py")))
FILES += sorted(HERE.glob("../cases/*.txt"))
FILES = [file for file in FILES if re.search(os.environ.get("ONLY_FILES", ""), file.name)]


def run(number, file):
    store = os.environ["STORE"]
    if store.startswith("redis"):  # it has only 16 databases
        store = f"{store.replace('NUMBER', '0')}&prefix={number}/"
    module = "steps" if file.suffix == ".txt" else file.stem
    module = f"native.{module}" if file.parent.name == "native" else module
    command = [sys.executable, "-B", "-W", "error", "-m", "unittest", f"tests.{module}"]
    env = {**os.environ, "STORE": store.replace("NUMBER", str(number)), "CASES": str(file)}
    return subprocess.run(command, cwd=HERE, env=env, capture_output=True, text=True)


class ClientTest(unittest.TestCase):
    def test_each_file(self):
        # The start of all gateways at once would stall a small machine for longer than a lease.
        with ThreadPoolExecutor(9) as pool:
            for file, done in zip(FILES, pool.map(run, range(1, len(FILES) + 1), FILES)):
                with self.subTest(file.name):
                    self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main()
