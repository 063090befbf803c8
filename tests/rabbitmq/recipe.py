"""The consumer of docs/recipes/rabbitmq.md, as the page has it. check.sh starts the servers."""

import json
import os
import pathlib
import signal
import subprocess
import sys
import time
import unittest
import uuid

import pika
import psycopg
from leasehold_client import Client, NoResult, create_transaction_tables

PAGE = pathlib.Path(__file__).parents[2] / "docs/recipes/rabbitmq.md"
BROKER, STORE = os.environ["BROKER"], os.environ["STORE"]
POSTGRES = f"postgresql://postgres@127.0.0.1:{os.environ['TEST_POSTGRES_PORT']}"

#: Runs before the recipe. It prints each answer to the broker, with the error that led to it.
OBSERVER = """
import os, signal, sys
from pika.adapters.blocking_connection import BlockingChannel as Channel

def observed(answer):
    def call(channel, tag, **options):
        if "die" in sys.argv:
            os.kill(os.getpid(), signal.SIGKILL)
        answer(channel, tag, **options)
        channel.queue_declare("deposits", passive=True)  # Now the broker has the answer.
        verb = {None: "ack", True: "requeue", False: "reject"}[options.get("requeue")]
        print(verb, getattr(sys.exc_info()[0], "__name__", ""), flush=True)
    return call

def consume(channel, queue, original=Channel.consume):
    print("ready", flush=True)
    return original(channel, queue)

Channel.basic_ack = observed(Channel.basic_ack)
Channel.basic_reject = observed(Channel.basic_reject)
Channel.consume = consume
"""


class Recipe(unittest.TestCase):
    def setUp(self) -> None:
        self.message_id = uuid.uuid4()
        self.key, self.name = f"deposits/{self.message_id}", f"bank_{self.message_id.hex}"
        with psycopg.connect(POSTGRES, autocommit=True) as server:
            server.execute(f"CREATE DATABASE {self.name}")
        self.db = self.enterContext(psycopg.connect(f"{POSTGRES}/{self.name}", autocommit=True))
        create_transaction_tables(self.db)
        self.db.execute("CREATE TABLE accounts (id bigint, balance bigint CHECK (balance >= 0))")
        self.db.execute("INSERT INTO accounts VALUES (1, 0)")
        broker = self.enterContext(pika.BlockingConnection(pika.URLParameters(BROKER)))
        self.channel = broker.channel()
        for queue in ("deposits", "deposits.rejected"):
            self.channel.queue_delete(queue)

    def start(self, *arguments: str) -> None:
        code = PAGE.read_text().split("```python\n")[1].split("```")[0]
        for shown, own in [
            ("redis://localhost", STORE),
            ("amqp://localhost", BROKER),
            ("postgresql://localhost/bank", f"{POSTGRES}/{self.name}"),
        ]:
            self.assertIn(shown, code)
            code = code.replace(shown, own)
        command = [sys.executable, "-c", OBSERVER + code, *arguments]
        self.consumer = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        self.addCleanup(self.enterContext(self.consumer).kill)
        self.assertEqual(self.answer(), "ready")

    def answer(self) -> str:
        assert self.consumer.stdout
        return self.consumer.stdout.readline().strip()

    def publish(self, **changes: object) -> None:
        message = {"id": str(self.message_id), "account": 1, "cents": 5, **changes}
        self.channel.basic_publish("", "deposits", json.dumps(message))

    def assert_balance(self, cents: int) -> None:
        self.assertEqual(self.db.execute("SELECT balance FROM accounts").fetchall(), [(cents,)])

    def assert_requeued(self, error: str) -> None:
        self.start()
        self.publish()
        self.assertEqual(self.answer(), f"requeue {error}")
        self.assert_balance(0)

    def assert_booked_once(self) -> None:
        while (answer := self.answer()).startswith("requeue"):
            pass
        self.assertEqual(answer, "ack")
        self.assert_balance(5)

    def test_a_kill_between_commit_and_ack_repeats_nothing(self) -> None:
        self.start("die")
        self.publish()
        self.assertEqual(self.consumer.wait(), -signal.SIGKILL)
        self.assert_balance(5)
        self.start()
        self.assert_booked_once()

    def test_a_copy_is_acknowledged_and_bad_messages_are_kept(self) -> None:
        self.start()
        for _ in range(2):
            self.publish()
            self.assert_booked_once()
        other = str(uuid.uuid4())
        for changes, error in [
            ({"cents": 6}, "PayloadMismatch"),
            ({"id": None}, "ValueError"),
            ({"id": other, "cents": 1.5}, "ValueError"),
            ({"id": other, "account": 2}, "ValueError"),
            ({"id": other, "cents": -9}, "CheckViolation"),
            ({"id": other, "cents": 2**70}, "NumericValueOutOfRange"),
        ]:
            self.publish(**changes)
            self.assertEqual(self.answer(), f"reject {error}")
            while self.channel.basic_get("deposits.rejected", auto_ack=True)[0] is None:
                time.sleep(0.05)
        self.assert_balance(5)

    def test_a_done_id_without_a_result_is_acknowledged(self) -> None:
        with self.assertRaises(NoResult):
            Client(STORE).run_idempotent(self.key, lambda _: object(), connection=self.db)
        self.start()
        self.publish()
        self.assertEqual(self.answer(), "ack NoResult")
        self.assert_balance(0)

    def test_a_message_in_progress_comes_again(self) -> None:
        with Client(STORE).lock(self.key):
            self.assert_requeued("InProgress")
        self.assert_booked_once()

    def test_the_message_of_a_stale_holder_comes_again(self) -> None:
        self.db.execute("INSERT INTO leasehold_fences VALUES ('accounts/1', %s)", [2**63 - 1])
        self.assert_requeued("Stale")
        self.db.execute("DELETE FROM leasehold_fences")
        self.assert_booked_once()

    def test_a_message_comes_again_after_a_conflict(self) -> None:
        self.db.execute(f"ALTER DATABASE {self.name} SET lock_timeout = 100")
        with self.db.transaction():
            self.db.execute("INSERT INTO leasehold_fences VALUES ('accounts/1', 0)")
            self.assert_requeued("Conflict")
        self.assert_booked_once()

    def test_a_message_comes_again_after_a_broken_commit(self) -> None:
        self.db.execute("""
            CREATE FUNCTION cut() RETURNS trigger LANGUAGE plpgsql AS
            'BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60); END';
            CREATE CONSTRAINT TRIGGER cut AFTER UPDATE ON accounts INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION cut()""")
        self.assert_requeued("CommitUnknown")
        self.db.execute("DROP TRIGGER cut ON accounts")
        self.assert_booked_once()

    def test_a_missing_table_ends_the_consumer_and_loses_nothing(self) -> None:
        self.db.execute("DROP TABLE leasehold_fences")
        self.start()
        self.publish()
        self.assertEqual((self.answer(), self.consumer.wait()), ("", 1))
        create_transaction_tables(self.db)
        self.start()
        self.assert_booked_once()


if __name__ == "__main__":
    unittest.main()
