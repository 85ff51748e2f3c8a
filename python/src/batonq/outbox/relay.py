"""The loop that moves committed entries to Baton."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import closing
from threading import Event, Thread
from typing import TYPE_CHECKING, Any, Self, Unpack

from ..client.outbox_proof import RELAYS
from ..endpoint import EndpointOptions, read_endpoint
from ..errors import BatonError, refuse
from ..values import Codec, read_codec
from .line import HeldKeys, Keys, Line
from .postgres import PostgresStore, connector_of
from .store import PARKED, REFUSALS, REORDERED, WAITS, Entry, Refusal, Store

if TYPE_CHECKING:
    from .delivery import Sender

_POLL_SECONDS = 0.1
_OUTAGE_PAUSE_SECONDS = 1
_CONCURRENT_CALLS_MAX = 32
_OUTDATED = (
    "The outbox is from before release 0.6. Its SQL function takes text in a job's input for a "
    "reference to a secret, and shares unique keys between tasks. Upgrade the SDKs that write to "
    "it, and then run as its owner: baton outbox install (with Django: manage.py migrate)"
)

_log = logging.getLogger("batonq.outbox")


class Relay:
    """Delivers the entries of one namespace, each exactly once. Several can run at a time.

    `database` is a connection string for psycopg, or a function that returns a new connection,
    such as SQLAlchemy's `engine.raw_connection`. The options are those of a worker. It uses gRPC,
    so do not start it before a `fork`. `with relay:` runs it in a thread.
    """

    def __init__(
        self,
        database: str | Callable[[], Any] | Store,
        *,
        codec: Codec | str | None = None,
        **options: Unpack[EndpointOptions],
    ) -> None:
        if isinstance(database, str):
            database = connector_of(database)
        if callable(database):
            database = PostgresStore(database)
        if not isinstance(database, Store):
            refuse(f"database must be a string or a function, got {type(database).__name__}")
        self._store = database
        for name in options.keys() - EndpointOptions.__annotations__.keys():
            refuse(f'unknown option "{name}" of a relay')
        self._endpoint = read_endpoint(options)
        self._routes = self._endpoint.routes()
        self._codec = read_codec(codec)
        self._stopping = Event()
        self._thread = Thread(target=self.run, name="baton-relay", daemon=True)
        self._unreleased: list[str] = []
        self._outage: str | None = None
        self._is_checked = False
        RELAYS.add(self)

    def run(self) -> None:
        """Blocks until `stop()`, and waits out outages of the database and of Baton."""
        from .delivery import Sender  # Producers import this package, but must not load gRPC.

        with ThreadPoolExecutor(_CONCURRENT_CALLS_MAX, "baton-relay") as threads:
            while not self._stopping.is_set():
                try:
                    sender = Sender(self._endpoint, self._routes.current, self._codec)
                    with closing(sender), closing(self._store):
                        self._serve(sender, threads)
                except Exception as error:
                    # Further lines of a database's error can quote a row.
                    reason = f"{type(error).__name__}: {error}".partition("\n")[0]
                    if reason != self._outage:
                        _log.warning("outbox relay interrupted; retrying: %s", reason)
                    self._outage = reason
                    self._routes.leave(self._routes.current)
                    self._stopping.wait(_OUTAGE_PAUSE_SECONDS)

    def stop(self) -> None:
        """Makes `run()` return after the entries in flight."""
        self._stopping.set()
        RELAYS.discard(self)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self._thread.join()

    def _serve(self, sender: Sender, threads: Executor) -> None:
        # This call also checks that Baton is up. A claim during an outage would delay its entries.
        sender.release(self._unreleased)
        if not self._is_checked and self._store.is_outdated():
            _log.warning(_OUTDATED)
        self._is_checked = True
        line = Line(self._store, self._endpoint.namespace, sender.keys_of)
        while not self._stopping.is_set():
            self._unreleased = []
            if self._relay_once(sender, line, threads):
                sender.release(self._unreleased)
            else:
                self._stopping.wait(_POLL_SECONDS)
            if self._outage is not None:
                _log.info("outbox relay resumed")
            self._outage = None

    def _relay_once(self, sender: Sender, line: Line, threads: Executor) -> bool:
        """Returns whether any entry was due."""
        from .delivery import retry_of

        line.wake()
        claimed_at = time.time()
        if not (claimed := self._store.claim(self._endpoint.namespace)):
            return False
        try:
            entries, held = line.order(claimed)
        except BatonError as error:
            # Baton has not seen the entries, so it has refused none.
            code = "unavailable" if error.code in REFUSALS else error.code
            self._settle([(one, retry_of(one, error)._replace(code=code)) for one in claimed])
            return True
        outcomes = _in_order(entries, held, threads, lambda one: sender.deliver(one, claimed_at))
        for entry, refusal in outcomes:
            stays = refusal is not None and refusal.retry_seconds is not None
            if (refusal and refusal.code in WAITS) or (not stays and entry.attempts > 1):
                line.note("parked" if stays else "gone")
        self._settle(outcomes)
        return True

    def _settle(self, outcomes: list[tuple[Entry, Refusal | None]]) -> None:
        parked: dict[tuple[str, str], list[str]] = {}
        if accepted := [entry for entry, refusal in outcomes if refusal is None]:
            self._store.delete([entry.id for entry in accepted])
            self._unreleased += [entry.request_id for entry in accepted]
        for entry, given in outcomes:
            if given is None:
                continue
            mark = REORDERED if entry.is_reordered else ""
            refusal = given._replace(message=mark + given.message)
            if refusal.code in WAITS and refusal.retry_seconds is not None:
                parked.setdefault((refusal.code, refusal.message), []).append(entry.id)
                continue
            self._store.fail(entry, refusal)
            facts = entry.id, entry.name, refusal.code  # The message can quote the input.
            if refusal.retry_seconds is None:
                _log.error("outbox entry %s (%s) quarantined: %s", *facts)
            elif entry.error_code is None:
                _log.warning("outbox entry %s (%s) not accepted; retrying: %s", *facts)
        for reason, ids in parked.items():
            self._store.park(ids, *reason)


def _in_order(
    entries: list[tuple[Entry, Keys]],
    held: HeldKeys,
    threads: Executor,
    deliver: Callable[[Entry], Refusal | None],
) -> list[tuple[Entry, Refusal | None]]:
    """Delivers the entries in rounds, each with those that wait for no other entry.

    Entries that stay in the table are added to `held`.
    """
    outcomes: list[tuple[Entry, Refusal | None]] = []
    while entries:
        ahead, now, later = HeldKeys(), list[tuple[Entry, Keys]](), list[tuple[Entry, Keys]]()
        for entry, keys in entries:
            if not entry.is_given_up and (blocker := held.blocker_of(entry, keys)):
                message = f"It waits for the earlier entry {blocker}."
                outcomes.append((entry, Refusal(PARKED, message, 0, entry.request_id)))
                held.add(entry, keys, PARKED)
            else:
                (later if ahead.blocker_of(entry, keys) else now).append((entry, keys))
                ahead.add(entry, keys, None)
        sent = [entry._replace(is_in_order=keys.is_ordered) for entry, keys in now]
        for (entry, keys), refusal in zip(now, threads.map(deliver, sent), strict=True):
            outcomes.append((entry, refusal))
            if refusal and (refusal.retry_seconds is not None or not entry.is_given_up):
                held.add(entry, keys, refusal.code, refusal.retry_seconds is None)
        entries = later
    return outcomes
