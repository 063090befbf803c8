"""Idempotency-Key middleware for Starlette, FastAPI, Django and other ASGI apps on asyncio."""

from .middleware import IdempotencyMiddleware

__all__ = ["IdempotencyMiddleware"]
