import os
import sys

from leasehold_client import Client

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    for call in [1, 2, 3]:
        if not client.take("api", "100/s", wait=10):
            sys.exit("no permit within 10 seconds")
        print(f"call {call}")
