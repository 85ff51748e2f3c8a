"""The outbox in the database of a Django project."""

import json
import time
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Any, Literal, NamedTuple
from urllib.parse import urlencode

from django.core.exceptions import ImproperlyConfigured
from django.db import connections

from ..client import default_client
from ..client.http.driver import block
from ..client.http.transport import SUBSTITUTES
from ..client.outbox_entry import NewEntry, entry_of
from ..client.outbox_proof import proof_of
from ..client.remote import OUTBOX_PREFIX
from ..client.runs import Message
from ..client.settings import Settings
from ..client.submissions import ENTRY_NAME, Submission
from ..errors import BatonError, refuse
from ..gen.options import RunOptions
from ..options import read_options
from ..outbox import OUTBOX_SQL, Outbox
from ..outbox.entries import message_entry, signal_entry
from ..outbox.postgres import PostgresStore
from ..outbox.store import Store, new_request_id
from . import sqlite
from .settings import is_set, outbox_database

_CLOCK_SKEW_MAX = timedelta(days=1)
# The prefix of a tag's id if it is derived from an automatic idempotency key. Such an id is not an
# entry's id, and contains no timestamp.
_OF_KEY = "00000000-0000-"
_TABLES = {"postgresql": "baton_outbox.entry", "sqlite": "baton_outbox_entry"}


class DjangoOutbox(Outbox):
    """An `Outbox` in the current `atomic()` block. Outside of one, each entry commits at once."""

    def __init__(self) -> None:
        self._settings = default_client()._api.settings

    def _insert(self, entries: Sequence[NewEntry]) -> list[str]:
        connection = connections[outbox_database()]
        if connection.vendor != "postgresql":
            return [insert(entry) for entry in entries]
        # Call the SQL function, because only the ids that it generates become the ids of the jobs.
        sql = "select baton_outbox.enqueue(%s, %s, %s::text, %s::jsonb, %s)::text"
        ids = []
        _prove(connection)
        with connection.cursor() as cursor:
            for one in entries:
                options = json.dumps(one.options)
                cursor.execute(sql, [one.kind, one.name, one.input, options, one.namespace])
                ids.append(cursor.fetchone()[0])
        return ids


class Undelivered(NamedTuple):
    id: str
    name: str
    input: str
    options: str
    is_quarantined: bool
    error: str | None


def is_in_transaction() -> bool:
    """Whether the outbox's database is in a transaction. Opens no connection to find out."""
    connection = connections[outbox_database()]
    if connection.connection is None:
        return connection.in_atomic_block or not connection.settings_dict["AUTOCOMMIT"]
    return connection.in_atomic_block or not connection.autocommit


def through_outbox(
    settings: Settings, kind: Literal["job", "run"], submissions: list[Submission]
) -> list[NewEntry] | None:
    """The `Detour` that writes submissions to the outbox while a transaction is open."""
    if not submissions or not _joins_transaction(settings, submissions[0].name):
        return None
    entries = [entry_of(settings, kind, one) for one in submissions]
    return [_stored(*pair) for pair in zip(submissions, entries, strict=True)]


def message_through_outbox(
    settings: Settings, kind: Literal["signal", "message"], to: Any, message: Message
) -> str | None:
    """The `MessageDetour` that writes to the outbox while a transaction is open."""
    if not _joins_transaction(settings, message.name):
        return None
    return insert((signal_entry if kind == "signal" else message_entry)(settings, to, message))


def _joins_transaction(settings: Settings, name: str) -> bool:
    """Whether a call belongs in the outbox. Refuses a client that the outbox does not serve."""
    if SUBSTITUTES or not is_in_transaction():
        return False
    blocks = getattr(connections[outbox_database()], "atomic_blocks", ())
    # The transaction of a `TestCase` never commits, and is not one that the calling code has begun.
    is_of_test = bool(blocks) and all(getattr(one, "_from_testcase", False) for one in blocks)
    if not is_set("transactional", default=not is_of_test):
        return False
    own = default_client()._api.settings
    # The relay serves one namespace of one installation.
    if _places_of(own) & _places_of(settings):
        return True
    if not is_of_test:
        refuse(
            f'cannot submit "{name}" inside atomic(): its client has another server '
            "or namespace than the default client, so it cannot join the transaction, and could "
            "run after a rollback. Submit it in transaction.on_commit()"
        )
    return False


def _stored(given: Submission, entry: NewEntry) -> NewEntry:
    # With the caller's idempotency key, add no tag: a repeat would have a different tag, and the
    # server would refuse it as a conflicting job.
    is_keyed = "idempotencyKey" in given.options or given.name == ENTRY_NAME
    return entry._replace(id=OUTBOX_PREFIX + insert(entry) if is_keyed else insert_tagged(entry))


def _places_of(settings: Settings) -> set[tuple[object, ...]]:
    """Normalises a client's servers: two clients can spell or order the same URLs differently."""
    return {
        (settings.namespace, one.host.lower(), one.port, one.prefix, one.socket_path)
        for one in settings.servers
    }


def insert_tagged(entry: NewEntry) -> str:
    """Inserts an entry with a tag, and returns the tag, by which `locate` finds the job or run."""
    tag = OUTBOX_PREFIX + entry.id
    if key := entry.options.get("idempotencyKey"):
        # The entry of a retried handler is a duplicate, so it needs the first attempt's tag.
        digest = sha256(key.encode()).hexdigest()
        tag = f"{OUTBOX_PREFIX}{_OF_KEY}{digest[:4]}-{digest[4:8]}-{digest[8:20]}"
    options = {**entry.options, "tags": [*entry.options.get("tags", ()), tag]}
    # Validate the tags here, because the relay could only quarantine an invalid entry.
    read_options(RunOptions, {"tags": options["tags"]})
    insert(entry._replace(options=options))
    return tag


def locate(collection: str, tag: str, seconds: float) -> str:
    """The id of the job or run of `insert_tagged`, once a relay has delivered it."""
    connection = connections[outbox_database()]
    # An async caller runs this in an executor thread, where Django never closes a connection.
    is_borrowed = connection.connection is None
    try:
        # In this order: an entry is deleted only after its job exists.
        _await_delivery(tag, time.monotonic() + seconds)
    finally:
        if is_borrowed:
            connection.close()
    return tagged(collection, tag)


def _await_delivery(tag: str, deadline: float) -> None:
    while entry := find(tag.removeprefix(OUTBOX_PREFIX)):
        if entry.is_quarantined:
            raise BatonError("invalid_argument", f"{tag} is quarantined: {entry.error}")
        if is_in_transaction():
            refuse(f"{tag} is not delivered; use its handle after the commit, outside of atomic()")
        if time.monotonic() > deadline:
            message = f"{tag} is still in the outbox; is manage.py baton_worker running?"
            raise BatonError("deadline_exceeded", message)
        time.sleep(0.1)


def tagged(collection: str, tag: str) -> str:
    """Returns the id of the job or run with a tag. Raises `job_not_found` or `run_not_found`."""
    query = {"tag": tag}
    if collection == "jobs" and not tag.startswith(OUTBOX_PREFIX + _OF_KEY):
        query["createdAfter"] = (written_at(tag) - _CLOCK_SKEW_MAX).isoformat()
    while True:
        page = block(default_client()._api.get(f"/{collection}?{urlencode(query)}"))
        if page["items"]:
            return str(page["items"][0]["id"])
        if page["nextCursor"] is None:
            raise BatonError(
                f"{collection[:-1]}_not_found",
                f"{tag} was rolled back, has an idempotency key, was a duplicate, is a message, "
                "or has expired",
            )
        query["cursor"] = page["nextCursor"]


def written_at(tag: str) -> datetime:
    """Returns when an entry was written, from the timestamp at the start of its UUIDv7."""
    ms = int(tag.removeprefix(OUTBOX_PREFIX).replace("-", "")[:12], 16)
    return datetime.fromtimestamp(ms / 1_000, UTC)


def unknown_tasks() -> list[str]:
    """Returns the task names of the entries that wait because no worker has defined the task."""
    with connections[outbox_database()].cursor() as cursor:
        where = "error_code in ('task_not_found', 'namespace_not_found') and due_at is not null"
        cursor.execute(f"select distinct name from {_table()} where {where} limit 1000")
        return [name for [name] in cursor.fetchall()]


def has_outbox() -> bool:
    return connections[outbox_database()].vendor in _TABLES


def install(connection: Any) -> None:
    with connection.cursor() as cursor:
        # An embedded server may be installing it too.
        locked = ["select pg_advisory_xact_lock(hashtext('baton_outbox'));" + OUTBOX_SQL]
        for sql in {"postgresql": locked, "sqlite": sqlite.SCHEMA}.get(connection.vendor, ()):
            cursor.execute(sql)


def insert(entry: NewEntry) -> str:
    connection = connections[outbox_database()]
    row = {**entry._asdict(), "options": json.dumps(entry.options)}
    if connection.vendor == "sqlite":
        row.update(request_id=new_request_id(), created_at=time.time())
    _prove(connection)
    sql = f"insert into {_table()} ({', '.join(row)}) values ({', '.join(['%s'] * len(row))})"
    with connection.cursor() as cursor:
        cursor.execute(sql, list(row.values()))
    return entry.id


def _prove(connection: Any) -> None:
    proof = proof_of(default_client()._api.settings) if connection.vendor == "postgresql" else None
    if proof and not proof.covers(connection.alias):
        with connection.cursor() as cursor:
            cursor.execute(proof.statement)
            proof.judge(connection.alias, cursor.fetchone()[0])


def find(tag_id: str) -> Undelivered | None:
    """The newest entry of a tag, which is given without its prefix."""
    columns = "cast(id as text), name, input, cast(options as text), due_at is null"
    columns += ", error_code || ': ' || error"
    where, value = "id = %s", tag_id
    if tag_id.startswith(_OF_KEY):
        where, value = "cast(options as text) like %s", f'%"{OUTBOX_PREFIX}{tag_id}"]%'
    with connections[outbox_database()].cursor() as cursor:
        cursor.execute(f"select {columns} from {_table()} where {where} order by 1 desc", [value])
        row = cursor.fetchone()
    return Undelivered(*row) if row else None


def relay_store() -> Store:
    """Returns the relay's store, which looks up Django's connection in the thread that uses it."""
    alias = outbox_database()
    kind = sqlite.SqliteStore if connections[alias].vendor == "sqlite" else PostgresStore
    return kind(lambda: connections[alias])


def _table() -> str:
    vendor = connections[outbox_database()].vendor
    if vendor not in _TABLES:
        raise ImproperlyConfigured(
            f"Cannot enqueue in a transaction: the outbox needs PostgreSQL or SQLite, got {vendor}."
            " Enqueue in transaction.on_commit() instead. To submit Baton tasks and workflows at"
            ' once, even if the transaction is rolled back, set BATON = {"transactional": False}.'
        )
    return _TABLES[vendor]
