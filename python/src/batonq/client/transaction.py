"""Writes entries of the outbox in a transaction of psycopg or SQLAlchemy."""

import json
import re
from collections.abc import Mapping, Sequence
from inspect import iscoroutinefunction
from typing import Any, Literal

from ..errors import refuse
from .api import Api
from .guards import refuse_in_function
from .http.driver import BlockingDriver
from .outbox_entry import NewEntry, entry_of
from .outbox_proof import proof_of
from .remote import Remote
from .settings import Settings
from .submissions import Submission

# Detects autocommit with any driver: the insert checks that it has the same transaction id as this
# earlier statement, which is true only inside a transaction.
_TRANSACTION_ID = "select cast(pg_current_xact_id() as text)"
_DATABASE = " || concat(' ', current_database(), inet_server_addr(), inet_server_port())"
_INSERT = """
    select string_agg(
             cast(baton_outbox.enqueue(kind, name, input, options, namespace) as text), ',')
      from json_to_recordset(cast(cast(%(entries)s as text) as json))
           as entry(namespace text, kind text, name text, input text, options jsonb)
     where cast(pg_current_xact_id() as text) = %(transaction)s"""


class Transaction:
    """The caller's database transaction. With a blocking connection, `insert` never suspends."""

    def __init__(self, tx: Any, *, is_async: bool) -> None:
        packages = {kind.__module__.partition(".")[0] for kind in type(tx).__mro__}
        self._is_sqlalchemy = "sqlalchemy" in packages
        if not hasattr(tx, "commit") or not (self._is_sqlalchemy or hasattr(tx, "cursor")):
            # Show only the type: the text of a pool or a connection string can contain a password.
            refuse(
                "the outbox needs a connection of psycopg, or a Session or Connection of "
                f"SQLAlchemy, got {type(tx).__name__}"
            )
        if iscoroutinefunction(tx.commit) != is_async:
            prefix = "" if is_async else "Async"
            refuse(f"use {prefix}Outbox with {type(tx).__name__}, or pass it to {prefix}Client")
        self._tx = tx
        self._is_async = is_async

    async def insert(self, settings: Settings, entries: Sequence[NewEntry]) -> list[str]:
        """Inserts the entries, and returns the ids that the database has generated."""
        if not entries:
            return []
        text = json.dumps([entry._asdict() for entry in entries])
        proof = proof_of(settings)
        answer = await self._value(_TRANSACTION_ID + (_DATABASE if proof else ""), {})
        transaction, _, database = answer.partition(" ")
        if proof and not proof.covers(database):
            proof.judge(database, await self._value(proof.statement, {}))
        ids = await self._value(_INSERT, {"entries": text, "transaction": transaction})
        if ids is None:
            refuse("the outbox needs an open transaction, got a connection in autocommit mode")
        return str(ids).split(",")

    async def _value(self, sql: str, values: dict[str, str]) -> Any:
        row = await self.first_row(sql, values)
        [value] = row.values() if isinstance(row, Mapping) else row
        return value

    async def first_row(self, sql: str, values: dict[str, str]) -> Any:
        if self._is_sqlalchemy:
            from sqlalchemy import text

            result = self._tx.execute(text(re.sub(r"%\((\w+)\)s", r":\1", sql)), values)
            return (await result if self._is_async else result).first()
        if self._is_async:
            return await (await self._tx.execute(sql, values)).fetchone()
        with self._tx.cursor() as cursor:
            cursor.execute(sql, values)
            return cursor.fetchone()


async def submit_in[R: Remote](
    tx: Any, api: Api, kind: type[R], submissions: Sequence[Submission], targets: Sequence[object]
) -> list[R]:
    """`targets` has the task or workflow of each submission, or its name."""
    refuse_in_function()
    transaction = Transaction(tx, is_async=not isinstance(api.transport.driver, BlockingDriver))
    word: Literal["job", "run"] = "job" if kind.collection == "jobs" else "run"
    ids = await transaction.insert(
        api.settings, [entry_of(api.settings, word, one) for one in submissions]
    )
    remotes = [
        kind(api, id, getattr(target, "signature", None))
        for id, target in zip(ids, targets, strict=True)
    ]
    for remote in remotes:
        uuid_version = remote.id[14]
        remote.is_of_old_outbox = uuid_version != "8"
    return remotes
