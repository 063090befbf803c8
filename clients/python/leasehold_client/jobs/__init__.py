"""Runs of jobs, which are work that succeeds at most once per period or version."""
