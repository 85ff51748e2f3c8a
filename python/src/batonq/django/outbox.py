"""The outbox in the database of a Django project."""

import json
import time
import warnings
from collections.abc import Sequence
from typing import Any, NamedTuple

from django.core.exceptions import ImproperlyConfigured
from django.db import connections

from ..client import default_client
from ..outbox import OUTBOX_SQL, Outbox
from ..outbox.entries import NewEntry
from ..outbox.postgres import PostgresStore
from ..outbox.store import Store, new_request_id
from . import sqlite
from .settings import outbox_database

_TABLES = {"postgresql": "baton_outbox.entry", "sqlite": "baton_outbox_entry"}


class DjangoOutbox(Outbox):
    """An `Outbox` in the current `atomic()` block. Outside of one, each entry commits at once."""

    def __init__(self) -> None:
        self._settings = default_client()._api.settings

    def _insert(self, entries: Sequence[NewEntry]) -> list[str]:
        return [insert(entry) for entry in entries]


class Undelivered(NamedTuple):
    name: str
    input: str
    options: str
    is_quarantined: bool
    error: str | None


def is_in_transaction() -> bool:
    """Opens no connection."""
    connection = connections[outbox_database()]
    if connection.connection is None:
        return connection.in_atomic_block or not connection.settings_dict["AUTOCOMMIT"]
    return connection.in_atomic_block or not connection.autocommit


def warn_if_atomic(name: str) -> None:
    blocks = getattr(connections[outbox_database()], "atomic_blocks", ())
    if not all(getattr(block, "_from_testcase", False) for block in blocks):
        warnings.warn(
            f'"{name}" is submitted inside atomic(), but not in its transaction: it can run before '
            "the commit, and also after a rollback. Submit it with batonq.django.DjangoOutbox().",
            RuntimeWarning,
            stacklevel=1,
        )


def has_outbox() -> bool:
    return connections[outbox_database()].vendor in _TABLES


def install(connection: Any) -> None:
    with connection.cursor() as cursor:
        for sql in {"postgresql": [OUTBOX_SQL], "sqlite": sqlite.SCHEMA}.get(connection.vendor, ()):
            cursor.execute(sql)


def insert(entry: NewEntry) -> str:
    connection = connections[outbox_database()]
    row = {**entry._asdict(), "options": json.dumps(entry.options)}
    if connection.vendor == "sqlite":
        row.update(request_id=new_request_id(), created_at=time.time())
    sql = f"insert into {_table()} ({', '.join(row)}) values ({', '.join(['%s'] * len(row))})"
    with connection.cursor() as cursor:
        cursor.execute(sql, list(row.values()))
    return entry.id


def find(entry_id: str) -> Undelivered | None:
    columns = "name, input, cast(options as text), due_at is null, error_code || ': ' || error"
    with connections[outbox_database()].cursor() as cursor:
        cursor.execute(f"select {columns} from {_table()} where id = %s", [entry_id])
        row = cursor.fetchone()
    return Undelivered(*row) if row else None


def relay_store() -> Store:
    """Each thread has its own connection, so the relay asks for it in its thread."""
    alias = outbox_database()
    kind = sqlite.SqliteStore if connections[alias].vendor == "sqlite" else PostgresStore
    return kind(lambda: connections[alias])


def _table() -> str:
    vendor = connections[outbox_database()].vendor
    if vendor not in _TABLES:
        raise ImproperlyConfigured(
            f"Cannot enqueue in a transaction: the outbox needs PostgreSQL or SQLite, got {vendor}."
            " Enqueue in transaction.on_commit() instead."
        )
    return _TABLES[vendor]
