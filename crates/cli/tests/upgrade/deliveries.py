"""Delivers a message of each kind to a gateway, and prints its result. Argument: the URL.

The releases have stored these ids, so do not change a message.
"""

import sys
from typing import Any

from leasehold_client import Client

DATA = {"z": [1, 10.0, 1e21, None, True], "10": 2**70, "9": {"é": '<"\n😀>'}, "a": (1, 2)}
#: The payload and the result of each id.
MESSAGES: dict[str, tuple[Any, Any]] = {
    "bytes": (b"\x00\xff", None),
    "text": ("café", "12"),
    "data": (DATA, DATA),
}

client = Client(sys.argv[1], response_timeout=30)
for name, (payload, result) in MESSAGES.items():

    def work(_held: object, result: Any = result) -> Any:
        print("ran")
        return result

    print(ascii(client.run_idempotent(f"python/{name}", work, payload=payload, keep=3650 * 86400)))
