"""Creates the fenced transaction tables. Reversing the migration keeps them, because completed work
would otherwise run again."""

from __future__ import annotations

from typing import Any

from django.db import migrations, models

from leasehold_client import transaction_tables_sql


def create_tables(_apps: object, editor: Any) -> None:
    for sql in transaction_tables_sql(editor.connection.vendor):
        editor.execute(sql)


def model(name: str, table: str, key: str) -> Any:
    field = models.CharField(primary_key=True, max_length=255, serialize=False)
    options = {"db_table": table, "base_manager_name": "objects", "default_permissions": ()}
    return migrations.CreateModel(name, [(key, field)], options)


class Migration(migrations.Migration):
    initial = True
    operations = [
        migrations.RunPython(create_tables, migrations.RunPython.noop, atomic=False),
        migrations.SeparateDatabaseAndState(
            state_operations=[
                model("Fence", "leasehold_fences", "resource"),
                model("IdempotencyKey", "leasehold_idempotency_keys", "id"),
            ]
        ),
    ]
