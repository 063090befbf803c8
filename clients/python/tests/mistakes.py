"""Ordinary mistakes get a message that says what to write, and correct programs are unaffected."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import pickle
import sqlite3
from typing import Any
from unittest import mock

from leasehold_client import Block, Client, Nested, create_transaction_tables, logs

from tests.durations import CallsTest, options_of, public_calls
from tests.site import PATIENCE, SiteTest


class UnknownOptionsTest(CallsTest):
    def message(self, name: str, **options: Any) -> str:
        with self.assertRaises(TypeError) as caught:
            self.call(name, **options)
        return str(caught.exception)

    def test_each_call_names_itself_and_its_options(self) -> None:
        for name, call in public_calls():
            kinds = {it.kind.name for it in inspect.signature(call).parameters.values()}
            # These get Python's own message, which names the call.
            is_plain = name.endswith("_async") and "VAR_KEYWORD" not in kinds
            if kinds & {"KEYWORD_ONLY", "VAR_KEYWORD"} and not is_plain:
                with self.subTest(name):
                    start = rf"^{name}\(\) got an unexpected keyword argument 'colour'\. "
                    self.assertRegex(self.message(name, colour=1), start + r"Supported options: \w")
        with self.assertRaisesRegex(TypeError, r"^Client\(\) .*`response_timeout`.* token"):
            Client(*self.addresses, timeout=1)

    def test_only_supported_options_are_listed(self) -> None:
        for name, omitted in (
            ("lock", set()),
            ("lock_all", {"newest", "sequence", "detached"}),
            ("acquire_async", {"cancel"}),
            ("transaction", set()),
        ):
            listed = self.message(name, colour=1).partition("options: ")[2].split(", ")
            declared = options_of(getattr(Client, name)).keys() - {"self", "key", "keys"}
            self.assertEqual(set(listed), declared - omitted - {"connection"})

    def test_a_habit_from_another_library_gets_advice(self) -> None:
        for name, option, advice in (
            ("lock", "timeout", "`wait`.*redis-py.*`ttl`"),
            ("acquire", "timeout", "`wait`.*redis-py.*`ttl`"),
            ("transaction", "timeout", "`wait`.*redis-py.*`ttl`"),
            ("take", "timeout", r"`wait` to limit the wait\. Supported"),
            ("mutex", "timeout", "`acquire.*`ttl`"),
            ("lock", "blocking", "`wait=0`"),
            ("lock", "blocking_timeout", "`wait`"),
            ("once", "tz", "`zone`"),
            ("lock", "tz", r"'tz'\. Supported"),
            ("lock", "maxhold", "Did you mean `max_hold`"),
            ("acquire", "reentrant", "`lock`"),
        ):
            with self.subTest(name, option=option):
                self.assertRegex(self.message(name, **{option: 1}), advice)

    def test_a_wrong_address_or_timeout_shows_the_right_form(self) -> None:
        self.assertRaisesRegex(TypeError, "redis://localhost", Client, mock.Mock(name="Redis"))
        self.assertRaisesRegex(ValueError, "redis://localhost", Client, "localhost:6379")
        self.assertRaisesRegex(TypeError, "-1", self.first.mutex("k").acquire, timeout=None)

    def test_the_error_names_the_call_inside_the_work(self) -> None:
        with self.assertRaisesRegex(TypeError, r"^try_acquire\(\)"):
            self.first.locked("outer")(self.first.try_acquire)("inner", timeout=1)

    def test_an_unused_block_or_function_raises_nothing(self) -> None:
        self.first.lock("k", timeout=1)
        self.first.locked("k", timeout=1)(id)
        self.first.once("k", tz="UTC")(id)

    def test_a_subclass_may_add_options(self) -> None:
        class Tenants(Client):
            def lock(self, key: str, *, tenant: str, **options: Any) -> Any:
                return super().lock(f"{tenant}/{key}", **options)

            @functools.wraps(Client.acquire)
            def acquire(self, key: str, timeout: float = 0) -> Any:
                return super().acquire(key, wait=timeout)

        with Tenants(*self.addresses, response_timeout=PATIENCE) as client:
            self.assertTrue(client.locked("k", tenant="a")(client.is_locked)("a/k"))
            self.assertTrue(client.acquire("k", timeout=1).release())

    def test_methods_look_the_same_to_introspection(self) -> None:
        for call in (Client.acquire, self.first.acquire, Client.default, Client):
            self.assertRaises(TypeError, inspect.signature(call).bind_partial, timeout=1)
        self.assertTrue(inspect.isfunction(Client.acquire) and inspect.ismethod(self.first.acquire))
        self.assertTrue(inspect.iscoroutinefunction(self.first.freeze_async))
        self.assertIn("def acquire(", inspect.getsource(Client.acquire))
        self.assertIs(pickle.loads(pickle.dumps(Client.acquire)), Client.acquire)
        self.assertTrue(pickle.loads(pickle.dumps(self.first.take))("pickled", "1/s"))

    def test_mocks_keep_their_signatures(self) -> None:
        fake = mock.create_autospec(Client, instance=True)
        fake.acquire("k", wait=1)
        asyncio.run(fake.freeze_async("k", "why"))
        self.assertRaises(TypeError, fake.acquire, "k", timeout=1)
        with mock.patch.object(Client, "acquire", autospec=True) as acquire:
            self.first.acquire("k")
        acquire.assert_called_once_with(self.first, "k")


class BlocksTest(SiteTest):
    def test_a_misused_block_says_how_to_use_it(self) -> None:
        async def awaits(block: Any) -> None:
            await block

        for block in (self.first.lock("k"), self.first.lock("k", reentrant=True)):
            self.assertRaisesRegex(TypeError, "@locked", block, id)
            self.assertRaisesRegex(TypeError, "`async with`", asyncio.run, awaits(block))
            self.assertRaisesRegex(AttributeError, "`with`", getattr, block, "acquire")
        self.assertRaisesRegex(TypeError, "@locked", self.first.lock(id))
        self.assertRaisesRegex(TypeError, "`with`", self.first.transaction("k", None), id)

    def test_a_block_is_still_not_callable_or_awaitable(self) -> None:
        block = self.first.lock("k")
        self.assertFalse(callable(block) or inspect.isawaitable(block) or hasattr(block, "acquire"))
        self.assertIs(pickle.loads(pickle.dumps(type(block))), Block)
        self.assertRegex(repr(block), r"\.Block object at")


class NestedTest(SiteTest):
    def test_reentrant_is_advised_only_where_it_works(self) -> None:
        def advice() -> str:
            with self.assertRaises(Nested) as caught:
                self.first.lock("k").__enter__()
            return str(caught.exception)

        with contextlib.closing(sqlite3.connect(":memory:")) as db:
            create_transaction_tables(db)
            for block in (self.first.transaction("k", db), self.first.lock_all(["j", "k"])):
                with block:
                    self.assertNotIn("reentrant", advice())
                    self.assertIn("pass its hold", advice())
        with self.first.lock("k"):
            self.assertIn("`lock`, `try_lock` or `locked`, you can", advice())


class WarningTest(SiteTest):
    """Collects the warnings that are logged once per process."""

    def setUp(self) -> None:
        super().setUp()
        self.warnings: list[str] = []

        def warn(text: str, *values: object) -> None:
            self.warnings.append(text % values)

        unwarned = mock.patch.dict(logs.WARNED, clear=True)
        for patch in (unwarned, mock.patch.object(logs, "warn", warn)):
            patch.start()
            self.addCleanup(patch.stop)


class SelfWaitTest(WarningTest):
    async def inner(self, **options: Any) -> None:
        async with self.first.try_lock(self.id(), reentrant=True, **options):
            pass

    def test_a_reentrant_lock_warns_once_in_a_child_task(self) -> None:
        async def main(start: Any) -> None:
            async with self.first.lock(self.id(), reentrant=True):
                for _ in range(2):
                    await start(self.inner(wait=0.05))

        async def in_task(work: Any) -> None:  # what `wait_for` does before Python 3.12
            await asyncio.wait_for(asyncio.ensure_future(work), PATIENCE)

        for start in (asyncio.gather, in_task):
            logs.WARNED.clear()
            self.warnings.clear()
            asyncio.run(main(start))
            self.assertEqual(len(self.warnings), 1, self.warnings)
            self.assertRegex(self.warnings[0], "reentrant lock.*deadlock.*`gather`")

    def test_a_task_that_need_not_wait_gets_no_warning(self) -> None:
        async def main() -> None:
            for both in ({"shared": True}, {"slots": 2}):
                async with self.first.lock(self.id(), reentrant=True, **both):
                    await asyncio.gather(self.inner(wait=PATIENCE, **both))
            async with self.first.lock(self.id(), reentrant=True):
                await asyncio.gather(self.inner())
                await self.inner(wait=PATIENCE)
                later = asyncio.create_task(late(released := asyncio.Event()))
            released.set()
            await asyncio.gather(later, self.inner(wait=PATIENCE), self.inner(wait=PATIENCE))

        async def late(released: asyncio.Event) -> None:
            await released.wait()
            await self.inner(wait=PATIENCE)

        asyncio.run(main())
        self.assertEqual(self.warnings, [])


def charge(order_id: int, event: object = None, *, user: str = "") -> str:
    return f"receipt {order_id}"


class DecoratorsTest(WarningTest):
    def test_a_template_key_warns_once_and_stays_fixed(self) -> None:
        for _ in range(2):
            charges = self.first.idempotent("charges/{order_id}")(charge)
            self.assertEqual([charges(1), charges(2)], ["receipt 1"] * 2)
        self.assertEqual(len(self.warnings), 1)
        self.assertIn('lambda order_id: f"charges/{order_id}"', self.warnings[0])

    def test_each_decorator_and_template_style_warns(self) -> None:
        keys = "{user} {event.id} {event['id']} {user!r} ${user} {} {0} %s %(user)s <int:user> {id}"
        for decorator in (self.first.idempotent, self.first.locked, self.first.once):
            for key in keys.split():
                logs.WARNED.clear()
                decorator(f"charges/{key}")(charge)
                self.assertIn(key, self.warnings.pop())

    def test_an_intended_fixed_key_gets_no_warning(self) -> None:
        for key in ("report", "{user1}:x", "app:{locks}:x", "{42}", '{"user": 1}', "a%20b", "user"):
            self.first.locked(key)(charge)
        self.first.locked(lambda *_: "{user}:x")(charge)
        self.first.locked("{tenant_id}:{}")(lambda: None)
        self.first.locked("{a}")(dict)  # it has no signature
        self.first.locked("{a}")(mock.Mock())
        self.assertEqual(self.warnings, [])

    def test_a_decorator_without_a_key_says_so(self) -> None:
        self.assertRaisesRegex(TypeError, r'@client.locked\("key"\)', self.first.locked(charge))
        self.first.locked(charge)(42)
        self.assertIn('@client.locked("key")', self.warnings.pop())
