import os

import psycopg
from leasehold_client import Client

with (
    Client(os.environ["LEASEHOLD_STORE"]) as client,
    psycopg.connect(os.environ["DATABASE_URL"]) as db,
):
    with client.transaction("accounts/7", db):
        [(balance,)] = db.execute("SELECT balance FROM accounts WHERE id = 7")
        balance += 10
        db.execute("UPDATE accounts SET balance = %s WHERE id = 7", [balance])
    print(f"the new balance is {balance}")
