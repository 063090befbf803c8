"""The app for clients/header/play.py. FastAPI compresses outside the middleware, Django inside."""

from __future__ import annotations

import asyncio
import json
import pathlib
import socket
import sys
from collections.abc import AsyncIterator
from typing import Any

import uvicorn
from leasehold_client import Client
from leasehold_client.asgi import IdempotencyMiddleware

variant, store, folder = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
client = Client(store, response_timeout=20)
urlpatterns: list[Any] = []


def user_id(scope: Any) -> str | None:
    return next((value.decode() for name, value in scope["headers"] if name == b"x-user"), None)


async def handle(request: Any, body: bytes) -> tuple[Any, int, dict[str, str]]:
    plan = json.loads(request.headers["x-plan"])
    with (folder / "runs").open("ab") as runs:
        runs.write(body + b"\n")
    while (folder / "gate").exists():
        await asyncio.sleep(0.01)
    answer = (folder / "answer").read_bytes()
    if plan["mode"] == "throw":
        raise RuntimeError("planned")

    async def stream() -> AsyncIterator[bytes]:
        yield answer[:10]
        await asyncio.sleep(0.01)
        if plan["mode"] == "break":
            raise RuntimeError("planned")
        yield answer[10:]

    return answer if plan["mode"] == "whole" else stream(), plan["status"], plan["headers"]


def with_fastapi() -> tuple[Any, Any]:
    from fastapi import FastAPI
    from fastapi.middleware.gzip import GZipMiddleware
    from fastapi.responses import Response, StreamingResponse
    from starlette.background import BackgroundTask

    async def route(request: Any) -> Any:
        content, status, headers = await handle(request, await request.body())
        kind = Response if isinstance(content, bytes) else StreamingResponse
        # Neither a response nor its replay may wait for a background task.
        return kind(content, status, headers, background=BackgroundTask(asyncio.sleep, 3600))

    app = FastAPI()
    app.add_route("/{path:path}", route, ["GET", "POST", "PATCH"])
    app.add_middleware(IdempotencyMiddleware, client=client, caller=user_id)  # FastAPI, Starlette
    app.add_middleware(GZipMiddleware)
    return app, app.router


def with_django() -> tuple[Any, Any]:
    from django.conf import settings
    from django.core.asgi import get_asgi_application
    from django.http import HttpResponse, StreamingHttpResponse
    from django.urls import re_path

    async def view(request: Any) -> Any:
        content, status, headers = await handle(request, request.body)
        kind = HttpResponse if isinstance(content, bytes) else StreamingHttpResponse
        return kind(content, status=status, headers=headers)

    urlpatterns.append(re_path("", view))
    settings.configure(ROOT_URLCONF=__name__, MIDDLEWARE=["django.middleware.gzip.GZipMiddleware"])
    app = IdempotencyMiddleware(get_asgi_application(), client=client, caller=user_id)  # Django
    return app, app.app


usual, bare = with_django() if variant == "django" else with_fastapi()
strict = {"required": True, "stores": lambda _: True, "headers": ["X-Receipt"], "max_body": 100}
lenient = {"stores": lambda status: status < 500, "any_host": True}
apps = {
    "/strict": IdempotencyMiddleware(bare, client=client, caller=user_id, **strict),
    "/lenient": IdempotencyMiddleware(bare, client=client, caller=user_id, **lenient),
    "/twice": IdempotencyMiddleware(usual, client=client, caller=user_id),
}


async def site(scope: Any, receive: Any, send: Any) -> None:
    if scope.get("path", "").startswith("/mounted/"):
        scope = {**scope, "root_path": "/mounted"}
    await apps.get(scope.get("path"), usual)(scope, receive, send)


listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
uvicorn.Server(uvicorn.Config(site, log_level="warning")).run([listener])
