"""The producer's side of the outbox."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from typing_extensions import Unpack

from ..client import AsyncClient, Client, default_client
from ..client.api import Api
from ..client.http.driver import block
from ..client.jobs import RemoteJob
from ..client.runs import Message, RemoteRun
from ..client.submissions import Key
from .entries import NewEntry, call_entries, job_entry, message_entry, run_entry, signal_entry
from .handles import AsyncOutboxHandle, OutboxHandle, R
from .transaction import Transaction

if TYPE_CHECKING:
    from .. import Call, JobOptions, RunOptions, Task, Workflow
    from ..functions.workflow import RunCall


# Handles are typed with `| Any`, so that a list of them still passes for a `list[str]`.
class Outbox:
    """Writes in the transaction of a psycopg connection, or a SQLAlchemy Session or Connection.

    `client` gives the namespace, the codec and `secrets_in_text`. Methods return ids of entries.
    """

    _client: Client | AsyncClient | None = None

    def __init__(self, tx: Any, client: Client | AsyncClient | None = None) -> None:
        self._transaction = Transaction(tx, is_async=False)
        self._client = client or default_client()
        self._settings = self._client._api.settings

    def enqueue(
        self,
        task: Call[R] | Task[..., R] | str,
        input: Any = None,
        **options: Unpack[JobOptions],
    ) -> OutboxHandle[R] | Any:
        """Submits `task.prepare(...)`, or a task with its JSON input."""
        [id] = self._insert([job_entry(self._settings, task, input, options)])
        return OutboxHandle._of(id, RemoteJob, _api_of(self._client, Client), task)

    def enqueue_many(self, calls: Iterable[Call[Any]]) -> list[Any]:
        """Submits prepared calls, and returns their handles. Baton may refuse each by itself."""
        calls = list(calls)
        pairs = zip(self._insert(call_entries(self._settings, calls)), calls, strict=True)
        return [
            OutboxHandle._of(id, RemoteJob, _api_of(self._client, Client), call)
            for id, call in pairs
        ]

    def start(
        self,
        workflow: RunCall[R] | Workflow[..., R] | str,
        input: Any = None,
        **options: Unpack[RunOptions],
    ) -> OutboxHandle[R] | Any:
        """Starts `workflow.prepare(...)`, or a workflow with its JSON input."""
        [id] = self._insert([run_entry(self._settings, workflow, input, options)])
        return OutboxHandle._of(id, RemoteRun, _api_of(self._client, Client), workflow)

    def signal(self, run_id: str, name: str, payload: Any = None, *, id: str | None = None) -> str:
        """Sends a signal. Those of one run keep their order."""
        return self._insert([signal_entry(self._settings, run_id, Message(name, payload, id))])[0]

    def send(self, to: Key | str, name: str, payload: Any = None, *, id: str | None = None) -> str:
        """Sends a message. Those to one address keep their order."""
        return self._insert([message_entry(self._settings, to, Message(name, payload, id))])[0]

    def _insert(self, entries: Sequence[NewEntry]) -> list[str]:
        return block(self._transaction.insert(entries))


class AsyncOutbox:
    """`Outbox` for an AsyncConnection of psycopg or SQLAlchemy, or an AsyncSession."""

    def __init__(self, tx: Any, client: Client | AsyncClient | None = None) -> None:
        self._transaction = Transaction(tx, is_async=True)
        self._client = client or default_client()
        self._settings = self._client._api.settings

    async def enqueue(
        self,
        task: Call[R] | Task[..., R] | str,
        input: Any = None,
        **options: Unpack[JobOptions],
    ) -> AsyncOutboxHandle[R] | Any:
        """Submits `task.prepare(...)`, or a task with its JSON input."""
        entry = job_entry(self._settings, task, input, options)
        [id] = await self._transaction.insert([entry])
        return AsyncOutboxHandle._of(id, RemoteJob, _api_of(self._client, AsyncClient), task)

    async def enqueue_many(self, calls: Iterable[Call[Any]]) -> list[Any]:
        """Submits prepared calls, and returns their handles. Baton may refuse each by itself."""
        calls = list(calls)
        entries = call_entries(self._settings, calls)
        pairs = zip(await self._transaction.insert(entries), calls, strict=True)
        return [
            AsyncOutboxHandle._of(id, RemoteJob, _api_of(self._client, AsyncClient), call)
            for id, call in pairs
        ]

    async def start(
        self,
        workflow: RunCall[R] | Workflow[..., R] | str,
        input: Any = None,
        **options: Unpack[RunOptions],
    ) -> AsyncOutboxHandle[R] | Any:
        """Starts `workflow.prepare(...)`, or a workflow with its JSON input."""
        entry = run_entry(self._settings, workflow, input, options)
        [id] = await self._transaction.insert([entry])
        return AsyncOutboxHandle._of(id, RemoteRun, _api_of(self._client, AsyncClient), workflow)

    async def signal(
        self, run_id: str, name: str, payload: Any = None, *, id: str | None = None
    ) -> str:
        """Sends a signal. Those of one run keep their order."""
        entry = signal_entry(self._settings, run_id, Message(name, payload, id))
        return (await self._transaction.insert([entry]))[0]

    async def send(
        self, to: Key | str, name: str, payload: Any = None, *, id: str | None = None
    ) -> str:
        """Sends a message. Those to one address keep their order."""
        entry = message_entry(self._settings, to, Message(name, payload, id))
        return (await self._transaction.insert([entry]))[0]


_TWINS: WeakKeyDictionary[Api, Api] = WeakKeyDictionary()


def _api_of(
    given: Client | AsyncClient | None, kind: type[Client | AsyncClient]
) -> Callable[[], Api]:
    """An outbox takes either kind of client, but its handles wait in its own way."""
    client = given or default_client()

    def api() -> Api:
        own = client._api
        if isinstance(client, kind):
            return own
        return _TWINS.get(own) or _TWINS.setdefault(own, kind(**own.options)._api)

    return api
