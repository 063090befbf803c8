"""Views that are idempotent and return their framework's response object."""

from __future__ import annotations

import unittest
from typing import Any

import django.conf
import django.http
import flask
import starlette.responses
from leasehold_client import Client, NoResult


class ViewsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.client = Client("memory:")
        self.addCleanup(self.client.close)

    def test_a_flask_view_charges_once_and_is_replayed(self) -> None:
        app, charges = flask.Flask("shop"), []

        @app.post("/<int:order>")
        @self.client.idempotent(lambda order: f"charges/{order}")
        def charge(order: int) -> Any:
            charges.append(order)
            response = flask.jsonify(order=order)
            response.headers.extend([("Link", "a"), ("Link", "b")])
            response.set_cookie("session", "secret")
            return response, 201

        first, replay = (app.test_client().post("/1") for _ in range(2))
        for response in (first, replay):
            self.assertEqual((response.status_code, response.json), (201, {"order": 1}))
            self.assertEqual(response.headers.getlist("Link"), ["a", "b"])
        self.assertEqual(["Set-Cookie" in it.headers for it in (first, replay)], [True, False])
        self.assertEqual(charges, [1])

    def test_other_frameworks_keep_status_headers_and_body(self) -> None:
        django.conf.settings.configure()
        for key, (response, body) in enumerate((
            (django.http.JsonResponse({"é": 1}, status=402), "content"),
            (django.http.HttpResponseRedirect("/next"), "content"),
            (starlette.responses.JSONResponse({"é": 1}, 201), "body"),
            (starlette.responses.Response(b"\xff\0", media_type="image/png"), "body"),
        )):
            self.assertIs(self.client.run_idempotent(str(key), lambda _, it=response: it), response)
            replay = self.client.run_idempotent(str(key), self.fail)
            self.assertEqual(replay.status_code, response.status_code)
            self.assertEqual(dict(replay.headers), dict(response.headers))
            self.assertEqual(getattr(replay, body), getattr(response, body))

    def test_a_streamed_response_is_not_consumed(self) -> None:
        chunks = iter([b"a"])
        with self.assertRaisesRegex(NoResult, "inner function"):
            self.client.run_idempotent("stream", lambda _: flask.Response(chunks))
        self.assertEqual(list(chunks), [b"a"])
