"""The Django app. Its `client` uses the database alias or URL in the LEASEHOLD_STORE setting."""

from .store import client

__all__ = ["client"]
