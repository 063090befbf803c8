"""The ASGI middleware: the table of all languages, and the cases that only ASGI has."""

from __future__ import annotations

import asyncio
import os
import pathlib
import subprocess
import sys
import unittest
from typing import Any
from unittest import mock

from leasehold_client import Client
from leasehold_client.asgi import IdempotencyMiddleware


def guarded(app: Any, **options: Any) -> IdempotencyMiddleware:
    client = Client("memory:", response_timeout=20)
    return IdempotencyMiddleware(app, **{"client": client, "caller": lambda _: 7, **options})


async def post(app: Any, path: str) -> int | None:
    """The status for a client that leaves after its request."""
    scope = {"type": "http", "method": "POST", "headers": [(b"idempotency-key", b"k")]}
    receive = mock.AsyncMock(side_effect=[{"type": "http.request"}, {"type": "http.disconnect"}])
    await app({**scope, "path": path, "query_string": b""}, receive, send := mock.AsyncMock())
    return send.call_args_list[0].args[0]["status"] if send.called else None


class Asgi(unittest.IsolatedAsyncioTestCase):
    def test_the_table(self) -> None:
        player = pathlib.Path(os.environ["CHECKOUT"], "clients/header/play.py")
        shop = pathlib.Path(__file__).with_name("_shop.py")
        command = [player, shop, "fastapi,django", sys.executable, "-m", "tests.native._shop"]
        subprocess.run([sys.executable, *command], stdout=sys.stderr, check=True)

    async def test_options_that_could_share_secrets_are_refused(self) -> None:
        self.assertRaisesRegex(TypeError, "caller", guarded, None, caller=None)
        self.assertRaisesRegex(ValueError, "cookie", guarded, None, headers=["Set-Cookie"])
        with self.assertRaisesRegex(TypeError, "str or an int"):
            await post(guarded(None, caller=mock.AsyncMock(return_value=object())), "/")

    async def test_a_cancelled_request_keeps_its_key_and_answer(self) -> None:
        begun, gate, ended = asyncio.Event(), asyncio.Event(), asyncio.Event()

        async def handler(_scope: Any, _receive: Any, send: Any) -> None:
            begun.set()
            await gate.wait()
            await send({"type": "http.response.start", "status": 200 if ended.is_set() else 201})
            await send({"type": "http.response.body"})
            ended.set()

        first = asyncio.create_task(post(app := guarded(handler), "/cancelled"))
        await begun.wait()
        first.cancel()
        await asyncio.wait([first])
        self.assertEqual(await asyncio.wait_for(post(app, "/cancelled"), 60), 409)
        gate.set()
        await ended.wait()
        self.assertEqual(await post(app, "/cancelled"), 201)

    async def test_a_cancelled_handler_never_frees_the_key(self) -> None:
        handler = mock.AsyncMock(side_effect=asyncio.CancelledError)
        with self.assertRaises(asyncio.CancelledError):
            await post(app := guarded(handler, stores=lambda _: False), "/stopped")
        self.assertEqual((await post(app, "/stopped"), handler.call_count), (500, 1))

    async def test_an_http_exception_for_a_timeout_keeps_the_key(self) -> None:
        from fastapi import FastAPI, HTTPException

        runs: list[int] = []

        async def charge(status: int) -> None:
            runs.append(status)
            try:
                await asyncio.wait_for(asyncio.Future(), 0)
            except asyncio.TimeoutError:
                raise HTTPException(status) from None

        (api := FastAPI()).post("/{status}")(charge)
        app = guarded(api)
        for first, retry in {504: 500, 503: 503, 408: 408, 409: 409}.items():
            self.assertEqual([await post(app, f"/{first}") for _ in "12"], [first, retry])
        self.assertEqual(runs, [504, 503, 408, 409, 409])

    async def test_a_handler_that_fails_after_its_grace_is_unknown(self) -> None:
        async def handler(_scope: Any, receive: Any, _send: Any) -> None:
            raise EOFError(await receive(), await receive())

        with mock.patch("leasehold_client.generated.header.GRACE_SECONDS", 0):
            with self.assertRaises(EOFError):
                await post(app := guarded(handler, stores=lambda _: False), "/failed")
            self.assertEqual(await post(app, "/failed"), 500)

    async def test_a_handler_that_gives_up_does_not_run_again(self) -> None:
        async def handler(_scope: Any, receive: Any, _send: Any) -> None:
            await receive()
            await receive()

        with mock.patch("leasehold_client.generated.header.GRACE_SECONDS", 0):
            self.assertIsNone(await post(app := guarded(handler), "/left"))
            self.assertEqual(await post(app, "/left"), 500)
