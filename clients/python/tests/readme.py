"""The examples of the README and of the reference, in their order."""

import os
import pathlib
import re
import sqlite3
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.site import NATIVE, SiteTest

PAGES = [pathlib.Path(__file__).parent.parent / name for name in ("README.md", "REFERENCE.md")]
NEEDS_ENGINE = re.compile(r'"memory:"|write_fenced|credentials=|enable_')


class ReadmeTest(SiteTest):
    def test_each_example_runs(self):
        text = "".join(page.read_text("utf-8") for page in PAGES)
        for number, address in enumerate(self.addresses, 1):
            text = text.replace(f"http://locks-{number}:7600", address)
        store = self.addresses[0]
        text = text.replace("redis://localhost", store).replace("http://locks-2:7600", store)
        if NATIVE:  # one store has neither a second address nor a token
            text = text.replace(f', "{store}", token=TOKEN', "")
        examples = re.findall(r"^```python\n(.*?)^```", text, re.DOTALL | re.MULTILINE)
        self.assertGreater(len(examples), 10)
        app = mock.MagicMock()
        app.work_async = mock.AsyncMock()
        names = {"pages": [1, 2], "db": self.database(), "TOKEN": "secret", "cache": app.cache}
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        names["report"] = pathlib.Path(folder.name, "report.csv")
        calls = ("send", "write_report", "work_async")
        names.update({name: getattr(app, name) for name in calls})
        if NATIVE:
            from opentelemetry.sdk.metrics.export import ConsoleMetricExporter

            names["exporter"] = ConsoleMetricExporter(app.output)
        for example in examples:
            if "MultiProcessCollector" in example:  # native/workers.py runs it under gunicorn
                continue
            if "pytest" in example:  # native/sqlalchemy_guards.py runs it
                continue
            if NATIVE or not NEEDS_ENGINE.search(example):
                exec(example, names)
        for name in calls:
            self.assertTrue(getattr(app, name).called, name)
        self.assertEqual(names["db"].execute("SELECT state FROM invoices").fetchone(), ("sent",))
        if NATIVE:
            names["send_invoice"](43)  # only the locks after `enable_opentelemetry` count
            names["provider"].shutdown()
            self.assertIn("leasehold_wait_seconds", app.output.write.call_args[0][0])
            suite = unittest.defaultTestLoader.loadTestsFromTestCase(names["ExportTest"])
            self.assertEqual(suite.countTestCases(), 3)
            suite.debug()

    def database(self):
        db = sqlite3.connect(":memory:")
        self.addCleanup(db.close)
        schema = [os.environ["LEASEHOLD"], "fence", "sql", "--dialect", "sqlite"]
        db.executescript(subprocess.run(schema, check=True, capture_output=True, text=True).stdout)
        db.executescript("CREATE TABLE invoices (id, state); INSERT INTO invoices VALUES (42, '')")
        return db
