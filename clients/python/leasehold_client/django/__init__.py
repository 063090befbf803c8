"""The app for Django. The setting LEASEHOLD_STORE names a database or a URL for its `client`."""

from .store import client

__all__ = ["client"]
