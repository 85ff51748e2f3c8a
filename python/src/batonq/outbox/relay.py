"""The loop that moves committed entries to Baton."""

from __future__ import annotations

import logging
import time
from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import closing
from threading import Event, Thread
from typing import TYPE_CHECKING, Any

from typing_extensions import Self, Unpack

from ..client.submissions import ENTRY_NAME
from ..endpoint import EndpointOptions, read_endpoint
from ..errors import refuse
from ..values import Codec, read_codec
from .postgres import PostgresStore, connector_of
from .store import BEHIND, JOBS_UP_TO, Entry, Refusal, Store

if TYPE_CHECKING:
    from .delivery import Sender

_POLL_SECONDS = 0.1
_OUTAGE_PAUSE_SECONDS = 1
_CONCURRENT_CALLS_MAX = 32
# Only Baton knows which jobs are ordered. It refuses them until they follow all earlier ones.
_EARLY = "order_required"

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

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self._thread.join()

    def _serve(self, sender: Sender, threads: Executor) -> None:
        # Even an empty release shows that Baton is there: until then, no claim delays an entry.
        sender.release(self._unreleased)
        self._routes.keep(self._routes.current)
        while not self._stopping.is_set():
            self._unreleased = []
            if self._relay_once(sender, threads):
                sender.release(self._unreleased)
            else:
                self._stopping.wait(_POLL_SECONDS)
            if self._outage is not None:
                _log.info("outbox relay resumed")
            self._outage = None

    def _relay_once(self, sender: Sender, threads: Executor) -> bool:
        """Returns whether any entry was due."""
        claimed_at = time.time()
        entries = self._store.claim(self._endpoint.namespace)
        # An app event takes those behind it along: each claim would read the whole backlog.
        event = next((one for one in entries if one.name == ENTRY_NAME), None)
        behind = self._store.line(self._endpoint.namespace, BEHIND, [event.id]) if event else []
        refusals = threads.map(lambda entry: sender.deliver(entry, claimed_at), entries)
        outcomes = list(zip(entries, refusals, strict=True))
        self._settle(outcomes)
        if event and event.request_id in self._unreleased:
            self._relay_in_order(sender, behind, claimed_at)
        if early := [one.id for one, refusal in outcomes if refusal and refusal.code == _EARLY]:
            line = self._store.line(self._endpoint.namespace, JOBS_UP_TO, early)
            self._relay_in_order(sender, line, claimed_at)
        return bool(entries)

    def _relay_in_order(self, sender: Sender, line: list[Entry], claimed_at: float) -> None:
        """Stops at the first that is not accepted. Its own retries record the error."""
        outcomes = []
        for entry in line:
            refusal = sender.deliver(entry, claimed_at)
            if refusal and refusal.next_request_id == entry.request_id:
                facts = entry.id, entry.name, refusal.code
                _log.warning("outbox entry %s (%s) not accepted; later ones wait: %s", *facts)
                break
            outcomes.append((entry, refusal))
            if refusal and refusal.retry_seconds is not None:
                break
        self._settle(outcomes)

    def _settle(self, outcomes: list[tuple[Entry, Refusal | None]]) -> None:
        if accepted := [entry for entry, refusal in outcomes if refusal is None]:
            self._store.delete([entry.id for entry in accepted])
            self._unreleased += [entry.request_id for entry in accepted]
        for entry, refusal in outcomes:
            if refusal is None:
                continue
            self._store.fail(entry, refusal)
            facts = entry.id, entry.name, refusal.code  # The message can quote the input.
            if refusal.retry_seconds is None:
                _log.error("outbox entry %s (%s) quarantined: %s", *facts)
            elif entry.attempts == 1 and refusal.code != _EARLY:
                _log.warning("outbox entry %s (%s) not accepted; retrying: %s", *facts)
