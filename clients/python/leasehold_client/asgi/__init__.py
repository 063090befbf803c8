"""The header Idempotency-Key for Starlette, FastAPI, Django and other ASGI apps on asyncio."""

from .middleware import IdempotencyMiddleware

__all__ = ["IdempotencyMiddleware"]
