"""Idempotency keys, pools, partitions, freezes, and fencing for Redis."""
