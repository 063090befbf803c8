"""The native engine has the stores that the library builds only on demand, such as a bucket."""

import json
import os
import pathlib
import random
import socket
import subprocess
import tempfile
import unittest

from leasehold_client import Client, NotAcquired

from tests.site import until

# ./test installs it for the tests of the store.
WEED = f"/var/tmp/leasehold-kept-{os.geteuid()}/conda-seaweedfs-4/bin/weed"
PARTS = ("master", "volume", "filer", "s3")
OPTIONS = """-dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -s3 -s3.config=s3.json
    -s3.port.iceberg=0 -master.volumeSizeLimitMB=16 -volume.max=32 -volume.minFreeSpace=0
    -filer.localSocket=filer -s3.localSocket=s3"""
CURL = """curl --disable --silent --fail --noproxy * --max-time 30 --user id:secret
    --aws-sigv4 aws:amz:us-east-1:s3 --header x-amz-content-sha256:UNSIGNED-PAYLOAD"""


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def succeeds(*request):
    return subprocess.run([*CURL.split(), *request], stdout=subprocess.DEVNULL).returncode == 0


class BucketTest(unittest.TestCase):
    def start(self):
        """Starts SeaweedFS, and returns its port when its bucket takes writes."""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        keys = [{"accessKey": "id", "secretKey": "secret"}]
        users = {"identities": [{"name": "admin", "credentials": keys, "actions": ["Admin"]}]}
        pathlib.Path(folder.name, "s3.json").write_text(json.dumps(users))
        # Each part also takes its port + 10,000. The system gives no client a port this low.
        ports = random.sample(range(11_000, 20_000), 20)
        ports = [port for port in ports if not is_open(port) and not is_open(port + 10_000)]
        command = ["setpriv", "--pdeathsig", "KILL", WEED, "server", *OPTIONS.split()]
        for number, part in enumerate(PARTS):
            port = ports[number]
            command.append(f"-{part}.port={port}")
            left = pathlib.Path(f"/tmp/seaweedfs-{part}-grpc-{port + 10_000}.sock")
            self.addCleanup(left.unlink, missing_ok=True)
        server = subprocess.Popen(command, cwd=folder.name, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)
        until(lambda: is_open(ports[3]))
        bucket = f"http://127.0.0.1:{ports[3]}/bucket"
        until(lambda: succeeds("--request", "PUT", bucket) or succeeds("--head", bucket))
        until(lambda: succeeds("--request", "PUT", "--json", "{}", f"{bucket}/ready"))
        return ports[3]

    def test_a_lock_in_a_bucket_excludes_another_client(self):
        # With keys and an endpoint, the store asks no other host. A new server stalls for 20 s.
        url = f"s3://id:secret@bucket/locks?endpoint=http://127.0.0.1:{self.start()}&timeout=1m"
        with Client(url).lock("k", ttl=120.0) as first, self.assertRaises(NotAcquired):
            Client(url).acquire("k", wait=0)
        with Client(url).lock("k") as second:
            self.assertGreater(second.fence, first.fence)
