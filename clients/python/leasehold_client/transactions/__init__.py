"""Fenced transactions, in which the application's database rejects outdated fencing tokens."""
