import os

from leasehold_client import Client

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    with client.lock("exports", slots=3) as held:
        held.check()  # before each step: raises Lost after a loss
        print("exporting in one of 3 slots")
