"""Fenced transactions on the connection of the application."""
