"""The results, payloads and replays of idempotency keys."""

from __future__ import annotations

import asyncio
import dataclasses
import enum
import io
import json
import os
import pathlib
import pickle
import re
import signal
import sys
import threading
from collections import Counter, OrderedDict, defaultdict, namedtuple
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from fractions import Fraction
from http import HTTPStatus
from types import SimpleNamespace
from typing import Any, NamedTuple
from unittest import mock
from uuid import uuid4

from leasehold_client import Cancelled, Client, InProgress, Invalid, Nested, NoResult
from leasehold_client.recipes.results import ResultCodec

from tests.site import NATIVE, PATIENCE, Gateway, SiteTest, in_thread, patient, until


class Colour(enum.Enum):
    RED = (1, 0)


@dataclasses.dataclass(frozen=True)
class Receipt:
    cents: Decimal

    def __post_init__(self) -> None:
        object.__setattr__(self, "cents", self.cents * 100)


class Currency(str, enum.Enum):
    EUR = "EUR"


class Money(NamedTuple):
    amount: Decimal
    currency: Currency


class FormData(dict):
    """Shows one value for each name, as the forms of Flask and Django do."""

    getlist = dict.__getitem__

    def items(self) -> Any:
        return [(name, values[0]) for name, values in super().items()]


def lossy_models() -> list[Any]:
    import pydantic

    class Card(pydantic.BaseModel):
        _cents: int = 0

    class Swapped(pydantic.BaseModel):
        a: int = pydantic.Field(alias="b")
        b: int = pydantic.Field(alias="a")

    card = Card()
    card._cents = 900
    return [card, Swapped(a=1, b=2), pydantic.RootModel[pydantic.SecretStr]("secret")]


def models() -> list[Any]:
    import pydantic

    class Order(pydantic.BaseModel, extra="allow"):
        total: Decimal = pydantic.Field(alias="Total")
        link: pydantic.HttpUrl
        more: Any = None

    order = Order(Total="1.10", link="http://a.example", other=uuid4())
    return [order, order.model_copy(update={"more": order}), pydantic.RootModel[set[int]]({1})]


class ResultsTest(SiteTest):
    def test_a_replay_has_the_types_of_the_first_result(self) -> None:
        @dataclasses.dataclass
        class Local:
            items: Any

        keys = [uuid4(), Decimal("9.90"), date.max, datetime.now(timezone.utc), time(1, 2, 3, 4)]
        keys += [timedelta.max, -timedelta.resolution, b"\0\xff", Colour.RED, Receipt(Decimal(1))]
        values = [*keys, {it: [it] for it in [*keys, 1, None, (1, "a")]}, {2**70}, Local(())]
        values += [[uuid4() for _ in range(200)], *(models() if NATIVE else [])]
        values += [Local([Money(Decimal(1), Currency.EUR), Counter("aab"), OrderedDict(a=1)])]
        values += [({"error": "declined"}, 402), {1: "a", None: 2}, Money(1, Currency.EUR)]
        values += [Currency.EUR, HTTPStatus.OK, Counter("aab"), [{"a": (1.0, True)}]]
        for at, value in enumerate(values):
            told = mock.Mock()
            for count, work in enumerate((lambda _, value=value: value, self.fail)):
                got = self.first.run_idempotent(f"typed/{at}", work, on_replay=told)
                self.assertEqual((got, repr(got), told.call_count), (value, repr(value), count))

    def test_stored_texts_suit_other_releases_and_languages(self) -> None:
        codec = ResultCodec("k", None, None)
        self.assertEqual(codec.encode({"1": ["é", 2.0]}), '{"1":["é",2.0]}')
        head, plain = codec.encode(Receipt(Decimal(1))).split("\n")
        self.assertRegex(head, "^leasehold-result/1 python ")
        self.assertEqual(json.loads(plain), {"cents": "100"})
        self.assertEqual(codec.replay(f"leasehold-result/1 node any thing\n[{2**70}]"), [2**70])
        for fields in (["cents", "tax"], [("cents", int)]):
            with mock.patch(f"{__name__}.Receipt", dataclasses.make_dataclass("Receipt", fields)):
                self.assertRaisesRegex(NoResult, "changed", codec.replay, f"{head}\n{plain}")
        names = ("this:s", "builtins:str", "builtins:len")
        for head in ["2 python 0", "1 python ?", *(f'1 python ["enum","{it}",0]' for it in names)]:
            self.assertRaises(NoResult, codec.replay, f'leasehold-result/{head}\n"a"')
        self.assertNotIn("this", sys.modules)

    def test_a_result_that_a_replay_would_change_is_no_result(self) -> None:
        codec = ResultCodec("k", None, None)
        values = [type("Own", (it,), {})() for it in (dict, list, tuple, set, str, int, float)]
        for value in [*values, defaultdict(int), *(lossy_models() if NATIVE else [])]:
            self.assertIsInstance(codec.encode([Decimal(1), value]), NoResult)
        self.assertIsInstance(codec.encode(FormData(tag=["a", "b"])), NoResult)
        stored = codec.encode(Money(Decimal(1), Currency.EUR))
        with mock.patch(f"{__name__}.Money", namedtuple("Money", "currency amount")):
            self.assertRaisesRegex(NoResult, "changed", codec.replay, stored)

    def test_the_subclasses_of_an_sdk_keep_their_data(self) -> None:
        own = {it: type("Own", (it,), {}) for it in (dict, list, tuple, str, int, float)}
        codec, items = ResultCodec("k", None, None), [own[str]("a"), own[int](1), own[float](2)]
        response = own[dict](data=own[list](items), pair=own[tuple]([True, None]))
        nested = defaultdict(int, {1: Money(response, Currency.EUR)})
        for value in (response, (response, 402), nested):
            self.assertEqual(codec.replay(codec.encode(value)), value)

    def test_work_is_done_if_its_serializer_exits(self) -> None:
        serializer = SimpleNamespace(dumps=sys.exit, loads=str)
        run = self.first.run_idempotent
        self.assertRaises(SystemExit, run, "exits", lambda _: 1, serializer=serializer)
        self.assertRaises(NoResult, run, "exits", self.fail)

    def test_other_types_need_a_serializer(self) -> None:
        run, third = self.first.run_idempotent, Fraction(1, 3)
        fractions = SimpleNamespace(dumps=str, loads=Fraction)
        for work, value in ((lambda _: third, third), (self.fail, None)):
            self.assertEqual(run("with", work, serializer=fractions), third)
            for key, serializer in (("without", None), ("failing", json)):
                with self.assertRaises(NoResult) as caught:
                    run(key, work, serializer=serializer)
                self.assertEqual(caught.exception.value, value)
        self.assertRaises(NoResult, run, "with", self.fail, serializer=json)
        with self.assertRaises(NoResult) as caught:
            run("unpicklable", lambda _: threading.Lock())
        self.assertIs(type(pickle.loads(pickle.dumps(caught.exception))), NoResult)
        with self.assertRaises(Invalid) as caught:
            run("never ran", self.fail, keep=0)
        self.assertNotIsInstance(caught.exception, NoResult)

    def test_no_result_of_an_inner_id_does_not_say_done(self) -> None:
        run, run_async = self.first.run_idempotent, self.first.run_idempotent_async
        for call in (
            lambda: run("outer", lambda _: run("inner", lambda _: object())),
            lambda: asyncio.run(run_async("outer", lambda _: run_async("inner", self.fail))),
        ):
            with self.assertRaises(Invalid) as caught:
                call()
            self.assertNotIsInstance(caught.exception, NoResult)
        self.assertEqual(run("outer", lambda _: 1), 1)

    def test_a_follow_up_coroutine_does_not_repeat_the_work(self) -> None:
        self.addCleanup((coroutine := asyncio.sleep(0)).close)
        cyclic: list[Any] = [{"sends": (coroutine,)}]
        cyclic.append(cyclic)
        plain = dataclasses.make_dataclass("Plain", ["sends"])
        slotted = dataclasses.make_dataclass("Slots", ["sends"], namespace={"__slots__": ["sends"]})
        objects = plain([coroutine]), slotted(coroutine), SimpleNamespace(sends=coroutine)
        run = self.first.run_idempotent
        for at, lazy in enumerate((cyclic, {"a": coroutine}.values(), *objects)):
            with self.assertRaises(NoResult) as caught:
                run(f"lazy/{at}", lambda _, lazy=lazy: lazy)
            self.assertIs(caught.exception.value, lazy)
            self.assertRaises(NoResult, run, f"lazy/{at}", self.fail)
        self.assertIs(self.first.locked("lazy/lock")(lambda: cyclic)(), cyclic)
        awaited = self.first.run_idempotent_async("lazy/async", lambda _: asyncio.sleep(0, cyclic))
        self.assertRaises(NoResult, asyncio.run, awaited)
        self.assertRaises(NoResult, run, "lazy/async", self.fail)

    def test_work_that_is_only_a_coroutine_leaves_the_id_free(self) -> None:
        self.addCleanup((coroutine := asyncio.sleep(0)).close)
        with self.assertRaisesRegex(TypeError, "returned a coroutine"):
            self.first.run_idempotent("unawaited", lambda _: coroutine)
        self.assertEqual(self.first.run_idempotent("unawaited", lambda _: 1), 1)

    def test_a_result_that_cannot_be_inspected_is_still_done(self) -> None:
        class Operation:  # the `done` of a cloud SDK's operation sends a request
            add_done_callback = done = mock.Mock(side_effect=ConnectionError)

        for work in (lambda _: [Operation()], self.fail):
            self.assertRaises(NoResult, self.first.run_idempotent, "operation", work)

    def test_a_payload_that_json_rejects_is_refused(self) -> None:
        for hidden in (io.BytesIO(b"a"), iter("a"), object()):
            for payload in (hidden, {"a": [hidden]}):
                with self.assertRaisesRegex(TypeError, "cannot be hashed"):
                    self.first.run_idempotent("hidden", self.fail, payload=payload)

    def test_a_payload_with_hidden_items_is_rejected(self) -> None:
        class Combined(dict):  # as `request.values` of Flask
            def __len__(self) -> int:
                return 1

        run = self.first.run_idempotent
        for hidden in (Combined(), FormData(amount=["100", "900"])):
            for payload in (hidden, {"a": [hidden]}):
                with self.assertRaisesRegex(TypeError, "omits items"):
                    run("hidden", self.fail, payload=payload)
        self.assertEqual(run("form", lambda _: 2, payload=[FormData(amount=["100"]), {}]), 2)
        self.assertEqual(run("form", self.fail, payload='[{"amount":"100"},{}]'), 2)

    def test_a_nested_call_for_the_same_id_fails_at_once(self) -> None:
        run, run_async = self.first.run_idempotent, self.first.run_idempotent_async
        twin, inner = Client(self.gateways[0].address), ("nested", self.fail)
        self.assertRaises(Nested, run, "nested", lambda _: run(*inner, wait=5))
        for work in (
            lambda _: twin.run_idempotent(*inner, wait=5),
            lambda _: asyncio.run(run_async(*inner, wait=5)),
        ):
            with self.assertRaises(Nested) as caught:
                run("nested", work)
            self.assertIs(type(caught.exception), Nested)
        self.assertRaises(InProgress, run, "nested", lambda _: run(*inner, wait=0))
        for start in (asyncio.ensure_future, asyncio.gather):
            call = run_async("nested", lambda _, start=start: start(run_async(*inner, wait=5)))
            self.assertRaises(Nested, asyncio.run, call)

    def test_a_task_that_the_work_leaves_gets_the_result(self) -> None:
        run, run_async, left = self.first.run_idempotent, self.first.run_idempotent_async, []

        async def work(_held: object) -> int:
            left.append(asyncio.create_task(run_async("left", self.fail)))
            left.append(asyncio.create_task(asyncio.to_thread(run, "left", self.fail)))
            await asyncio.sleep(0.2)
            return 7

        async def main() -> list[int]:
            return [await run_async("left", work), *await asyncio.gather(*left)]

        self.assertEqual(asyncio.run(main()), [7, 7, 7])

    def test_only_work_that_returns_after_term_is_done(self) -> None:
        page = (pathlib.Path(__file__).parent.parent / "REFERENCE.md").read_text()
        code = re.search(r"^import signal.*?(?=^```)", page, re.S | re.M)[0]
        self.addCleanup(signal.signal, signal.SIGTERM, signal.getsignal(signal.SIGTERM))
        send = mock.Mock(side_effect=lambda _: signal.raise_signal(signal.SIGTERM))
        names = {"client": self.first, "send": send}
        self.assertRaises(Cancelled, exec, code, {**names, "pages": [1, 2]})
        for pages in ([3], [4]):
            exec(code, {**names, "pages": pages})
        self.assertEqual(send.mock_calls, [mock.call(1), mock.call(3)])

    def test_a_wait_for_an_id_warns_of_an_outage(self) -> None:
        if NATIVE:  # this way has a relay in front of the store, so the gateway can stay
            with mock.patch.dict(os.environ, STORE=self.gateways[0].address):
                self.addCleanup((gateway := Gateway()).kill)
            self.first = patient(gateway.address)
        self.gateways[0].kill()
        with self.assertLogs("leasehold") as log:
            waiting = in_thread(self.first.run_idempotent, "outage", lambda _: 1, wait=45)
            until(lambda: log.output)
        self.assertIn("cannot be reached", log.output[0])
        self.gateways[0].restart()
        self.assertEqual(waiting.result(PATIENCE), 1)
