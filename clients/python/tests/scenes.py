"""The programs of ../../cases/README.md. Arguments: SCENE KEY CODE ADDRESS…"""

import atexit
import os
import signal
import subprocess
import sys
import threading
import time

scene, key, code, *addresses = sys.argv[1:]


def last():
    with client.lock(key) as held:
        held.check()
    os._exit(int(code))


if scene == "lock at exit":
    atexit.register(last)  # before the import, so it runs after the handler of the client

from leasehold_client import Client  # noqa: E402

client = Client(*addresses)
if scene == "exit in a job":
    with client.begin(key, version="1"):
        sys.exit(int(code))
elif scene in ("exit with a hold", "end with a hold"):
    client.acquire(key, ttl=3600.0)
    if scene == "exit with a hold":
        sys.exit(int(code))
elif scene == "die beside a child":
    threading.Thread(target=client.acquire, args=(key,), kwargs={"ttl": 6.0}).start()
    while not client.inspect(key)["waiters"]:
        time.sleep(0.05)
    time.sleep(5.0)  # a stream of events looks once a second, and may stall
    if sys.platform == "win32":
        sleeper = [sys.executable, "-c", "import time; time.sleep(30)"]
        nothing = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.DEVNULL)
        child = subprocess.Popen(sleeper, close_fds=False, **nothing)
        os.kill(os.getpid(), signal.SIGTERM)  # TerminateProcess, with this exit code
    if os.fork() == 0:
        os.closerange(0, 3)
        time.sleep(30.0)
        os._exit(0)
    os.kill(os.getpid(), signal.SIGKILL)
