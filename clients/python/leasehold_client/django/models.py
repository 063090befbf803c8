"""Placeholder models for the fenced transaction tables, because Django's `flush` and
`TransactionTestCase` only empty tables that have a model.

The real columns differ between databases, so the models return no rows and `dumpdata` skips them.
"""

from __future__ import annotations

from typing import Any

from django.db import models


class NoRows(models.Manager):
    def get_queryset(self) -> Any:
        return super().get_queryset().none()


class Table(models.Model):
    objects = NoRows()

    class Meta:
        abstract = True
        base_manager_name = "objects"
        default_permissions = ()


class Fence(Table):
    resource = models.CharField(primary_key=True, max_length=255)

    class Meta(Table.Meta):
        db_table = "leasehold_fences"


class IdempotencyKey(Table):
    id = models.CharField(primary_key=True, max_length=255)

    class Meta(Table.Meta):
        db_table = "leasehold_idempotency_keys"
