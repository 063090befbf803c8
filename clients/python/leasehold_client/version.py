"""The version of the client. The native package must have the same."""

__version__ = "0.2.4"
