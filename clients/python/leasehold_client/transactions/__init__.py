"""Fenced transactions on the application's database connection."""
