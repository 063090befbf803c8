"""Detects Django's test environment, in which the client must not use the real store.

Django has no flag for it. A false positive would turn off locking between processes, so this
requires two effects of `setup_test_environment`: the outbox, and an added "testserver" host.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from typing import Any

from django.conf import settings
from django.core.signals import setting_changed


class Environment:
    def __init__(self) -> None:
        self._own_test_hosts = 0
        #: For each setting, the number of active `override_settings` blocks.
        self._overrides: Counter[str] = Counter()
        setting_changed.connect(self._count_override)

    def record_startup(self) -> None:
        if not has_outbox():
            self._own_test_hosts = count_test_hosts()

    def is_test(self) -> bool:
        if not ("django.test" in sys.modules and has_outbox()):
            return False
        return count_test_hosts() > self._own_test_hosts or self.is_overridden("ALLOWED_HOSTS")

    def is_overridden(self, setting: str) -> bool:
        return self._overrides[setting] > 0

    def _count_override(self, setting: str, enter: bool = False, **_: object) -> None:
        self._overrides[setting] = max(0, self._overrides[setting] + (1 if enter else -1))


def has_outbox() -> bool:
    return hasattr(sys.modules.get("django.core.mail"), "outbox")


def count_test_hosts() -> int:
    return list(settings.ALLOWED_HOSTS).count("testserver")


def is_test_database(connection: Any) -> bool:
    """The runner only switches the databases that the selected tests use. A parallel run appends a
    number to their names."""
    given = connection.settings_dict
    name, test_name = str(given["NAME"]), given["TEST"].get("NAME")
    if not test_name:
        return name.startswith("test_")
    return re.sub(r"_\d+(?=(\.[^./]*)?$)", "", name) == str(test_name) or name == str(test_name)


ENVIRONMENT = Environment()
