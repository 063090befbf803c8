"""The steps behind each client method: validate the options, then call the transport (`Way`)."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from .background import Errand, background
from .errors import Invalid, NotAcquired, Unavailable, Unsupported
from .generated.options import (
    acquire_all_fields,
    acquire_any_fields,
    acquire_fields,
    begin_fields,
    campaign_fields,
)
from .holds import Held, HeldAll, Leader
from .jobs.turns import Turn, without_turn
from .mistakes.options import FORWARDERS, unknown_option
from .native.credentials import CredentialsCallback
from .outer import (
    Closer,
    can_wait_for,
    holds_around,
    open_blocks,
    refuse_nested_job,
    refuse_nesting,
)
from .process import this_process
from .shapes import Decision, decision_of
from .steps import Cancel, Pending, Steps, Wait, raise_if, running_task, started
from .system import now, process_id
from .telemetry.spans import traced
from .way import Way
from .wishes import (
    DEFAULT_TTL,
    ConfiguredUrl,
    Duration,
    LockWish,
    RateWish,
    Skip,
    StoreOptions,
    Terms,
    check_call,
    check_times,
    in_seconds,
    listed_keys,
    strings_of,
    ttl_in_seconds,
)

if TYPE_CHECKING:
    import ssl

STOPPING = 3.0  # seconds that `close` waits for blocks to exit
#: Shared by requests without options, because building a named tuple is slow.
PLAIN = LockWish()


class Calls:
    """A client's settings, and its transport in each process."""

    def __init__(
        self,
        addresses: tuple[str, ...],
        token: str | None,
        tls: ssl.SSLContext | None,
        demand: str | None,
        history: bool | None = None,
        linger: Duration = 0.0,
        response_timeout: Duration | None = None,
        credentials: CredentialsCallback | None = None,
        credentials_command: Iterable[str] | None = None,
        metric_keys: Iterable[str] | None = None,
    ) -> None:
        lingers = in_seconds("linger", linger)
        timeout = in_seconds("response_timeout", response_timeout)
        check_times(linger=lingers, response_timeout=timeout)
        if timeout == 0:
            raise ValueError("`response_timeout` must be greater than 0")
        if history is not None and not isinstance(history, bool):
            raise TypeError(f"`history` must be True or False, not {type(history).__name__}")
        self.addresses, self.token, self.tls = addresses, token, tls
        self.is_configured = isinstance(addresses[0], ConfiguredUrl)
        if credentials is not None and not callable(credentials):
            raise TypeError(
                "`credentials` must be a function returning a password or `Credentials`"
            )
        command = strings_of("credentials_command", credentials_command)
        keys = strings_of("metric_keys", metric_keys)
        self.options = StoreOptions(
            demand, history, lingers or 0.0, timeout, credentials, command, keys
        )
        #: Identifies a pickled client, because two copies of a callback may not compare equal.
        self.identity = None if credentials is None else os.urandom(16)
        scheme, colon, rest = addresses[0].strip().partition(":")
        # `host:7600` is a gateway address with a missing scheme, not a store URL.
        is_url = bool(colon) and scheme[:1].isalpha() and not rest.partition("/")[0].isdigit()
        self._is_store = len(addresses) == 1 and is_url and scheme.lower() not in ("http", "https")
        self._ways: dict[int, Way] = {}
        if self._is_store and (token is not None or tls is not None):
            raise ValueError(
                "`token` and `tls` only apply to gateways. For a store, put credentials and TLS "
                "settings in its URL."
            )
        if not self._is_store:
            from .http.transport import GatewayWay, checked_tls

            # Import now, because a finalizer that takes a lock cannot import modules.
            settings = (addresses, token, checked_tls(addresses, token, tls), timeout)
            self._open_gateways: Callable[[], Way] = lambda: GatewayWay(*settings)
            if demand is not None:
                raise Unsupported(
                    "`demand` is not supported with a gateway. Use `leasehold serve --demand`."
                )
            if history is not None:
                raise Unsupported(
                    "`history` is not supported with a gateway. The gateway records history "
                    "unless it runs with `leasehold serve --no-history`."
                )
            if linger:
                said = "`linger` is not supported with a gateway. Remove it, or use a store URL."
                raise Unsupported(said)
            if credentials is not None or command is not None:
                raise Unsupported(
                    "store credentials are not supported with a gateway. Pass them to `leasehold "
                    "serve`, and pass the gateway's `token` to this client."
                )
            if keys is not None:
                raise Unsupported(
                    "`metric_keys` is not supported with a gateway. Use `leasehold serve "
                    "--metric-key`."
                )
        self.way()

    def way(self) -> Way:
        """Returns this process's transport. A forked child gets its own session and connections."""
        way = self._ways.get(process_id()) or self._ways.setdefault(process_id(), self._open())
        if way.has_ended:
            # During exit, a finalizer may still take a lock, but a daemon thread must not.
            this_process().stop_if_ending()
            way = self._ways[process_id()] = self._open()
        return way

    def _open(self) -> Way:
        way: Way
        if self._is_store:
            from .engine import EngineWay

            way = EngineWay(self.addresses[0], self.options, self.is_configured)
            self.addresses = (way.opened.url_for_others(self.addresses[0]),)
        else:
            way = self._open_gateways()
        this_process().ways.add(way)
        return way

    def ready(
        self, key: str, wish: LockWish, wait: float | None, cancel: Cancel | None
    ) -> tuple[Way, LockWish]:
        """Validates a request, and adds the enclosing holds that wait for this call to `wish`."""
        check_call(key, wait)
        if cancel is not None:
            raise_if(cancel)
        process = this_process()
        way = self._ways.get(process.id)
        if way is None or process.ending_thread is not None:
            way = self.way()
            process.stop_if_ending()
        if open_blocks():
            if wait is None or wait > 0:
                refuse_nesting(way, key, wish)
            wish = wish._replace(within=wish.within or holds_around(way))
        return way, wish

    def terms(self, ttl: Duration, owner: str | None, max_hold: Any, detached: bool) -> Terms:
        if max_hold is not None:
            max_hold = self._in_seconds("max_hold", max_hold)
        return Terms(ttl_in_seconds(ttl), owner or None, max_hold, detached)

    def _terms_from(self, options: dict[str, Any]) -> Terms:
        """Removes the hold's terms from `options` and returns them."""
        ttl, owner = options.pop("ttl", DEFAULT_TTL), options.pop("owner", None)
        max_hold, detached = options.pop("max_hold", None), options.pop("detached", False)
        return self.terms(ttl, owner, max_hold, bool(detached))

    def _in_seconds(self, name: str, value: Duration) -> Any:
        """For durations that the transport validates. Each has its own exception class."""
        return in_seconds(name, value, Invalid if self._is_store else TypeError)

    def acquire(
        self,
        key: str,
        *,
        ttl: Duration = DEFAULT_TTL,
        wait: Duration | None = None,
        owner: str | None = None,
        cancel: Cancel | None = None,
        max_hold: Duration | None = None,
        detached: bool = False,
        fail_on_deadlock: bool = False,
        **options: Any,
    ) -> Steps[Held]:
        fields = acquire_fields(**options)
        wish = LockWish(fields, bool(fail_on_deadlock)) if fields or fail_on_deadlock else PLAIN
        seconds = None if wait is None else in_seconds("wait", wait)
        way, wish = self.ready(key, wish, seconds, cancel)
        terms = self.terms(ttl, owner, max_hold, bool(detached))
        held = Held(way, key, (yield from traced(key, way.acquire(key, wish, terms, seconds))))
        held._is_detached = detached
        return held

    def try_acquire(self, key: str, **options: Any) -> Steps[Held | None]:
        try:
            return (yield from self.acquire(key, **{"wait": 0, **options}))
        except NotAcquired as error:
            if type(error) is not NotAcquired:  # the caller is waiting for itself
                raise
            return None

    def is_locked(self, key: str) -> Steps[bool]:
        line = yield from self.about(key).inspect(key)
        if not line["holders"] and (left := line.get("quarantine_ms")) is not None:
            raise Unavailable(
                f"cannot tell whether {key!r} is locked, because the store may have lost data. "
                f"Retry in {left} ms."
            )
        return bool(line["holders"])

    def acquire_all(self, keys: Iterable[str], **options: Any) -> Steps[HeldAll]:
        named = listed_keys(keys)
        wait, cancel = in_seconds("wait", options.pop("wait", None)), options.pop("cancel", None)
        terms, fails = self._terms_from(options), bool(options.pop("fail_on_deadlock", False))
        if terms.detached:
            raise Invalid("`detached` needs a single key. Acquire each key separately.", 422)
        wish = LockWish(acquire_all_fields(**options), fails)
        for key in named:
            way, wish = self.ready(key, wish, wait, cancel)
        grips = yield from traced(named, way.acquire_all(named, wish, terms, wait))
        return HeldAll(way, named, grips)

    def acquire_any(self, keys: Iterable[str], **options: Any) -> Steps[Held]:
        named = listed_keys(keys)
        wait, cancel = in_seconds("wait", options.pop("wait", None)), options.pop("cancel", None)
        check_call(named[0], wait)
        # No nesting check: if an outer block holds one member, another may become free.
        way, _ = self.ready(named[0], LockWish(), 0, cancel)
        terms = self._terms_from(options)
        claim = way.acquire_any(named, acquire_any_fields(**options), terms, wait)
        grip = yield from traced(named, claim)
        held = Held(way, grip.key, grip)
        held._is_detached = terms.detached
        return held

    def campaign(
        self,
        key: str,
        note: str = "",
        *,
        ttl: Duration = DEFAULT_TTL,
        wait: Duration | None = None,
        owner: str | None = None,
        cancel: Cancel | None = None,
        max_hold: Duration | None = None,
        fail_on_deadlock: bool = False,
        **options: Any,
    ) -> Steps[Leader]:
        wish = LockWish(campaign_fields(note=note, **options), bool(fail_on_deadlock))
        way, wish = self.ready(key, wish, seconds := in_seconds("wait", wait), cancel)
        terms = self.terms(ttl, owner, max_hold, False)
        return Leader(way, key, (yield from traced(key, way.campaign(key, wish, terms, seconds))))

    def begin(
        self,
        key: str,
        *,
        ttl: Duration = DEFAULT_TTL,
        wait: Duration | None = 0,
        owner: str | None = None,
        cancel: Cancel | None = None,
        max_hold: Duration | None = None,
        on_skip: Callable[[Skip], object] | None = None,
        **options: Any,
    ) -> Steps[Turn | None]:
        wish = begin_fields(**options)
        if on_skip is not None and not callable(on_skip):
            raise TypeError(f"`on_skip` must be a function, not {type(on_skip).__name__}")
        way, _ = self.ready(key, LockWish(), seconds := in_seconds("wait", wait), cancel)
        refuse_nested_job(way, key)
        terms = self.terms(ttl, owner, max_hold, False)
        wish.update({it: self._in_seconds(it[:-3], wish[it]) for it in wish if it.endswith("_ms")})
        begun = yield from traced(key, way.begin(key, wish, terms, seconds))
        if isinstance(begun, dict):
            without_turn(key, begun, on_skip)
            return None
        return Turn(way, key, begun, cancel, "migration" in wish)

    def adopt(self, key: str, token: str) -> Steps[Held]:
        way, _ = self.ready(key, LockWish(), 0, None)
        held = Held(way, key, (yield from way.adopt(key, token)))
        held._is_detached = True
        return held

    def decide(
        self,
        key: str,
        rate: str,
        permits: int = 1,
        *,
        burst: int | None = None,
        wait: Duration | None = 0,
        cancel: Cancel | None = None,
        away: str = "closed",
        **unknown: object,
    ) -> Steps[Decision]:
        if unknown:
            raise unknown_option("decide", unknown)
        check_call(key, seconds := in_seconds("wait", wait))
        raise_if(cancel)
        if away not in ("open", "closed"):
            raise ValueError('`away` must be "open" or "closed"')
        wish = RateWish(rate, burst, permits, away == "open")
        return decision_of((yield from self.way().take(key, wish, seconds)))

    def about(self, key: str) -> Way:
        """Validates the key and returns the transport."""
        check_call(key)
        return self.way()

    def history(self, key: str, at: float | None, since: float | None) -> Steps[Any]:
        check_times(at=at, since=since)
        return self.about(key).history(key, at, since)

    def freeze(self, key: str, reason: str, duration: Duration | None) -> Steps[Any]:
        check_times(duration=(seconds := in_seconds("duration", duration)))
        return self.about(key).freeze(key, {"reason": reason, "for_ms": seconds})

    def close(self, is_blocking: bool) -> Steps[None]:
        """A blocking caller runs the shutdown itself, because gevent's hub cannot start threads."""
        way = self.way()
        way.end_waits()  # first, or a waiter would acquire a key released below
        holds = [it for it in list(this_process().holds.values()) if it._way is way]
        closers: list[Closer] = []
        rest = Errand(end_client(way, holds, closers), lasts=True)
        try:
            for hold in holds:
                hold._recall()
            if not is_blocking:
                rest.abandon()
            loop = yield Pending()
            closers.append(Closer(threading.current_thread(), running_task(), loop))
            if is_blocking:
                yield from end_client(way, holds, closers)
            else:
                yield rest
        except BaseException:
            rest.abandon()
            raise
        yield from background().dismiss()


FORWARDERS[Calls.try_acquire.__code__] = "try_lock"


def end_client(way: Way, holds: list[Any], closers: list[Closer]) -> Steps[None]:
    """Revokes and releases the holds. `closers` is empty until a caller waits for the close."""
    until = now() + STOPPING
    for hold in holds:
        hold._recall()
    for hold in holds:
        while can_wait_for(hold, next(iter(closers), None)) and now() < until:
            yield Wait(now() + 0.005)
    for releasing in [started(hold._release()) for hold in holds]:
        yield from releasing
    yield from way.close()
