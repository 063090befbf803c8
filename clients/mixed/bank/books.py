"""The bank's database, and its audit."""

import os
import secrets
from collections import Counter
from typing import Any, NamedTuple

from leasehold_client import transaction_tables_sql
from worker import connect

ACCOUNTS = range(50)


class Transfer(NamedTuple):
    id: int
    source: int
    target: int
    amount: int


class Books:
    def __init__(self, dialect: str) -> None:
        self.dialect, self.port = dialect, int(os.environ[f"TEST_{dialect.upper()}_PORT"])
        self.use(dialect)  # Each server has a database with its own name.
        name = f"bank_{secrets.token_hex(6)}"
        self.sql(f"CREATE DATABASE {name}")
        self.use(name)
        for statement in transaction_tables_sql(dialect):
            self.sql(statement)
        self.sql("CREATE TABLE accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL)")
        # A unique index would refuse a second effect, and so do the job of leasehold.
        self.sql("CREATE TABLE ledger (transfer INT NOT NULL)")
        self.sql("CREATE INDEX not_unique ON ledger (transfer)")
        self.sql("INSERT INTO accounts VALUES " + ", ".join(f"({it}, 0)" for it in ACCOUNTS))
        self.transfers: list[Transfer] = []

    def url(self, port: int) -> str:
        start = "postgresql://postgres" if self.dialect == "postgres" else "mysql://root"
        return f"{start}@127.0.0.1:{port}/{self.name}"

    def use(self, name: str) -> None:
        self.name = name
        self.db = connect(self.url(self.port))
        if self.dialect == "postgres":
            self.db.autocommit = True
        else:
            self.db.autocommit(True)

    def sql(self, statement: str) -> list[Any]:
        with self.db.cursor() as cursor:
            cursor.execute(statement)
            return list(cursor.fetchall()) if cursor.description else []

    def effects(self, transfer: Transfer) -> int:
        return len(self.sql(f"SELECT 1 FROM ledger WHERE transfer = {transfer.id}"))

    def audit(self) -> tuple[list[Transfer], list[int]]:
        """Returns the transfers that are not in the ledger exactly once, and the accounts whose
        balance is not the sum of the ledger. The amounts are those that the judge has sent."""
        ledger = [self.transfers[number] for (number,) in self.sql("SELECT transfer FROM ledger")]
        rests = dict(self.sql("SELECT id, balance FROM accounts"))
        for transfer in ledger:
            rests[transfer.source] += transfer.amount
            rests[transfer.target] -= transfer.amount
        effects = Counter(ledger)
        not_once = [transfer for transfer in self.transfers if effects[transfer] != 1]
        return not_once, [account for account in ACCOUNTS if rests[account] != 0]
