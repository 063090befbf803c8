import os

from leasehold_client import Client

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    with client.lock_all(["accounts/1", "accounts/2"]) as held:
        source, target = held.fences["accounts/1"], held.fences["accounts/2"]
        held.check()  # raises Lost if one of the locks is lost
        print(f"transferring with tokens {source} and {target}")
