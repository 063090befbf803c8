"""Metrics and spans. Their dependencies are optional, so they are imported inside functions."""
