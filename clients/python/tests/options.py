"""Mistakes of the caller, and the versions of Python."""

import ast
import asyncio
import math
import pathlib
import subprocess
import sys
import tempfile

import leasehold_client
from leasehold_client import Client, Error
from tests.site import Meddling, SiteTest, gateway_only, program


class OptionsTest(SiteTest):
    def test_no_error_repeats_a_secret(self):
        addresses = ["http://u:s3/cret@h", "http://u:s3cret@h", "http://u:1/s3cret@h"]
        addresses += ["http://h?prefix=s3cret", "https://h?ca=/c?prefix=s3", "http://h#s3cret"]
        for address, token in (("http://h", "s3cret\n"), *((each, None) for each in addresses)):
            with self.assertRaises(ValueError) as caught:
                Client(address, token=token)
            self.assertNotIn("s3", str(caught.exception))

    @gateway_only
    def test_nothing_that_a_program_may_log_has_a_secret(self):
        class Closing(Meddling):
            def _send(self, *_):
                return 503, {"type": "#closing", "place": "s3cret"}

        client = Client(*self.addresses, token="s3cret")
        with client.lock("k") as held, self.assertRaises(Error) as refused:
            client.acquire("k", wait=0)
        with self.assertRaises(Error) as closing:
            Closing(*self.addresses).acquire("k", wait=0)
        errors = [refused.exception, closing.exception]
        texts = [client, client.lock("k"), held, errors, [error.answer for error in errors]]
        for secret in ("s3cret", held._handle.token):
            self.assertNotIn(secret, repr(texts))

    def test_a_bad_number_of_retries_does_not_skip_the_work(self):
        for retries in (-1, "2"):
            with self.assertRaises(Error):
                self.first.run_job("retries", self.fail, version="1", retries=retries)
        for version, retries in (("1", None), ("2", 2.0), ("3", True)):
            self.assertTrue(self.first.run_job("retries", id, version=version, retries=retries))

    def test_async_work_does_not_count_as_done(self):
        coroutine = asyncio.sleep(0)
        self.addCleanup(coroutine.close)
        with self.assertRaisesRegex(TypeError, "async with"):
            self.first.run_job("async", lambda turn: coroutine, version="1")
        self.assertTrue(self.second.run_job("async", id, version="1"))

    def test_a_wait_that_is_no_number_is_refused(self):
        for wait, error in ((math.nan, ValueError), ("3", TypeError)):
            with self.assertRaises(error):
                self.first.acquire("k", wait=wait)
            with self.assertRaises(error):
                self.first.begin("k", version="1", wait=wait)
            with self.assertRaises(error):
                self.first.take("k", "1/s", wait=wait)

    def test_the_error_of_a_wrong_type_says_what_is_right(self):
        with self.assertRaisesRegex(TypeError, "each address as an argument"):
            Client(self.addresses)
        with self.assertRaisesRegex(TypeError, "a key must be a string, not int"):
            self.first.acquire(42)
        with self.first.lock("k") as held:
            self.assertEqual(repr(held), f"<Held 'k', fence {held.fence}>")

    @gateway_only
    def test_the_single_file_works_without_the_package(self):
        maker = pathlib.Path(leasehold_client.__file__).parent.parent / "single_file.py"
        code = subprocess.check_output([sys.executable, "-B", maker], text=True)
        ast.parse(code, feature_version=(3, 9))
        self.assertIn("# Permission is hereby granted", code[:200])
        use = """if True:
            import sys, leasehold_client as single
            with single.Client(sys.argv[1]).lock("single") as held:
                print(held.key, single.__file__.endswith("leasehold_client.py"))
            sys.modules["leasehold_native"] = None
            single.Client("redis://127.0.0.1:1")
        """
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "leasehold_client.py").write_text(code)
            done = program(use, self.addresses[0], cwd=folder)
        self.assertEqual(done.stdout, "single True\n", done.stderr)
        self.assertIn("pip install 'leasehold-client[native]'", done.stderr)

    def test_an_address_is_a_url(self):
        for addresses in (["127.0.0.1:7600"], ["localhost:7600"], ["redis://a", "redis://b"], []):
            with self.assertRaises(ValueError):
                Client(*addresses)
