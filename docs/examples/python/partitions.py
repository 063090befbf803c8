import os
import signal
import threading

from leasehold_client import Client, Partition


def consume(partition: Partition) -> None:
    while not partition.revoked.is_set():  # until it is handed over or lost
        partition.check()
        print(f"reading partition {partition.name} with token {partition.fence}", flush=True)
        partition.revoked.wait(1)


stop = threading.Event()
for name in [signal.SIGINT, signal.SIGTERM]:
    signal.signal(name, lambda *_: stop.set())

with Client(os.environ["LEASEHOLD_STORE"]) as client:
    client.run_partitions("orders", 4, consume, cancel=stop)
