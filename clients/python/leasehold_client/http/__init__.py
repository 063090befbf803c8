"""The gateway transport, which only needs the standard library."""
