import os

from leasehold_client import Client, Superseded

pipeline = int(os.environ["PIPELINE"])

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    try:
        with client.lock("deploy/production", sequence=pipeline) as held:
            held.check()  # before each step: raises Lost after a loss
            print(f"deploying with token {held.fence}")
    except Superseded:
        print("superseded by a newer pipeline")
