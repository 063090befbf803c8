"""A fenced transaction reads a list of bans that a router keeps in a second database."""

from __future__ import annotations

import os

import django
import leasehold_client
from django.conf import settings
from django.db import connection, connections, models


class Router:
    def db_for_read(self, model: type, **_: object) -> str | None:
        return "compliance" if model.__name__ in ("Ban", "Sanction") else None

    def db_for_write(self, model: type, **_: object) -> None:
        if model.__name__ == "Sanction":
            raise PermissionError("sanctions are read-only")


prefix = os.environ["LEASEHOLD_STORE"].removeprefix("sqlite:")
databases = {
    alias: {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{prefix}.{alias}"}
    for alias in ("default", "compliance")
}
settings.configure(DATABASES=databases, DATABASE_ROUTERS=[Router()])
django.setup()
client = leasehold_client.Client(os.environ["LEASEHOLD_STORE"])


class Ban(models.Model):
    class Meta:
        app_label = "bank"


class Sanction(models.Model):
    class Meta:
        app_label = "bank"


for alias in databases:  # `migrate` creates every table in every database
    with connections[alias].schema_editor() as editor:
        editor.create_model(Ban)
        editor.create_model(Sanction)
Ban.objects.using("compliance").create(pk=7)
Sanction.objects.using("compliance").create(pk=8)
leasehold_client.create_transaction_tables(connection)
for model in (Ban, Sanction):
    for account in (7, 8):
        with client.transaction(f"accounts/{account}", connection):
            print(model.__name__, account, model.objects.filter(pk=account).exists())
