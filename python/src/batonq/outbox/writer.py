"""The producer's side of the outbox."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Unpack

from ..client import AsyncClient, Client, default_client
from ..client.http.driver import block
from ..client.outbox_entry import NewEntry
from ..client.runs import Message
from ..client.submissions import Key
from ..client.transaction import Transaction
from .entries import call_entries, event_entry, job_entry, message_entry, run_entry, signal_entry

if TYPE_CHECKING:
    from .. import Call, JobOptions, RunOptions, Task, Workflow
    from ..functions.workflow import RunCall


class Outbox:
    """Writes in the transaction of a psycopg connection, or a SQLAlchemy Session or Connection.

    `client` gives the namespace and the codec. Methods return ids of entries.
    For a handle, use `client.enqueue(..., tx=tx)`.
    """

    def __init__(self, tx: Any, client: Client | AsyncClient | None = None) -> None:
        self._transaction = Transaction(tx, is_async=False)
        self._settings = (client or default_client())._api.settings

    def enqueue(
        self,
        task: Call[Any] | Task[..., Any] | str,
        input: Any = None,
        **options: Unpack[JobOptions],
    ) -> str:
        """Submits `task.prepare(...)`, or a task with its JSON input."""
        return self._insert([job_entry(self._settings, task, input, options)])[0]

    def enqueue_many(self, calls: Iterable[Call[Any]]) -> list[str]:
        """Submits prepared calls. Baton accepts or refuses each by itself."""
        return self._insert(call_entries(self._settings, calls))

    def start(
        self,
        workflow: RunCall[Any] | Workflow[..., Any] | str,
        input: Any = None,
        **options: Unpack[RunOptions],
    ) -> str:
        """Starts `workflow.prepare(...)`, or a workflow with its JSON input."""
        return self._insert([run_entry(self._settings, workflow, input, options)])[0]

    def signal(self, run_id: str, name: str, payload: Any = None, *, id: str | None = None) -> str:
        """Sends a signal. Signals to the same run keep their order."""
        return self._insert([signal_entry(self._settings, run_id, Message(name, payload, id))])[0]

    def send(self, to: Key | str, name: str, payload: Any = None, *, id: str | None = None) -> str:
        """Sends a message. Messages to the same address keep their order."""
        return self._insert([message_entry(self._settings, to, Message(name, payload, id))])[0]

    def emit(
        self,
        name: str,
        payload: Any = None,
        *,
        id: str | None = None,
        tags: Sequence[str] | None = None,
    ) -> str:
        """Emits an app event. Events in the same namespace keep their order."""
        return self._insert([event_entry(self._settings, name, payload, id, tags)])[0]

    def _insert(self, entries: Sequence[NewEntry]) -> list[str]:
        return block(self._transaction.insert(self._settings, entries))


class AsyncOutbox:
    """`Outbox` for an AsyncConnection of psycopg or SQLAlchemy, or an AsyncSession."""

    def __init__(self, tx: Any, client: Client | AsyncClient | None = None) -> None:
        self._transaction = Transaction(tx, is_async=True)
        self._settings = (client or default_client())._api.settings

    async def enqueue(
        self,
        task: Call[Any] | Task[..., Any] | str,
        input: Any = None,
        **options: Unpack[JobOptions],
    ) -> str:
        """Submits `task.prepare(...)`, or a task with its JSON input."""
        entry = job_entry(self._settings, task, input, options)
        return (await self._transaction.insert(self._settings, [entry]))[0]

    async def enqueue_many(self, calls: Iterable[Call[Any]]) -> list[str]:
        """Submits prepared calls. Baton accepts or refuses each by itself."""
        entries = call_entries(self._settings, calls)
        return await self._transaction.insert(self._settings, entries)

    async def start(
        self,
        workflow: RunCall[Any] | Workflow[..., Any] | str,
        input: Any = None,
        **options: Unpack[RunOptions],
    ) -> str:
        """Starts `workflow.prepare(...)`, or a workflow with its JSON input."""
        entry = run_entry(self._settings, workflow, input, options)
        return (await self._transaction.insert(self._settings, [entry]))[0]

    async def signal(
        self, run_id: str, name: str, payload: Any = None, *, id: str | None = None
    ) -> str:
        """Sends a signal. Signals to the same run keep their order."""
        entry = signal_entry(self._settings, run_id, Message(name, payload, id))
        return (await self._transaction.insert(self._settings, [entry]))[0]

    async def send(
        self, to: Key | str, name: str, payload: Any = None, *, id: str | None = None
    ) -> str:
        """Sends a message. Messages to the same address keep their order."""
        entry = message_entry(self._settings, to, Message(name, payload, id))
        return (await self._transaction.insert(self._settings, [entry]))[0]

    async def emit(
        self,
        name: str,
        payload: Any = None,
        *,
        id: str | None = None,
        tags: Sequence[str] | None = None,
    ) -> str:
        """Emits an app event. Events in the same namespace keep their order."""
        entry = event_entry(self._settings, name, payload, id, tags)
        return (await self._transaction.insert(self._settings, [entry]))[0]
