import os
import sys

from leasehold_client import Client, Lost, NotAcquired

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    try:
        with client.lock("orders/42", wait=10) as held:
            for step in ["packing", "shipping"]:
                held.check()  # raises Lost
                print(f"{step} order 42 with token {held.fence}")
    except NotAcquired:
        sys.exit("the order is busy, try again later")
    except Lost:
        sys.exit("the lock was lost, check the order")
