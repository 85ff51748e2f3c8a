"""The outbox on SQLite, which new Django projects use. Times are seconds since 1970."""

import json
import time
from collections.abc import Sequence

from ..outbox.store import (
    CLAIM_BYTES_MAX,
    CLAIM_ENTRIES_MAX,
    CLAIMED,
    CONTENT,
    IS_EVENT,
    IS_REORDERED,
    LEASE_SECONDS,
    Dialect,
    Entry,
    Refusal,
    Store,
)

SCHEMA = (
    """create table if not exists baton_outbox_entry (
         position    integer primary key autoincrement,
         id          text    not null unique,
         created_at  real    not null,
         namespace   text    not null,
         kind        text    not null,
         name        text    not null,
         options     text    not null,
         request_id  text    not null,
         attempts    integer not null default 0,
         due_at      real    default 0,
         error_code  text,
         error       text,
         debounce_id text as (
           namespace || ' ' || kind || ' ' || name || ' ' || json_extract(options, '$.debounce.key')
         ) stored,
         input       text    not null)""",
    "create index if not exists baton_outbox_due on baton_outbox_entry (namespace, due_at)",
    "create index if not exists baton_outbox_debounced on baton_outbox_entry (debounce_id)",
)

_SAME_DEBOUNCE = """
    select 1 from baton_outbox_entry as other
     where other.debounce_id = entry.debounce_id and other.due_at is not null"""
_SIZE = "(length(cast(input as blob)) + length(cast(options as blob)))"
_DUE = f"""
    select id, {_SIZE}, exists ({_SAME_DEBOUNCE} and other.position > entry.position)
      from baton_outbox_entry as entry
     where namespace = %s and due_at <= %s and (attempts > 0) = %s
       and ({IS_EVENT} or not exists ({_SAME_DEBOUNCE} and other.position < entry.position))
     order by due_at
     limit {CLAIM_ENTRIES_MAX}"""
_CLAIM = f"""
    update baton_outbox_entry set {CLAIMED}, due_at = %s
     where id in (select value from json_each(%s)) and due_at <= %s
    returning {CONTENT.format(size=_SIZE)},
              max(0, cast((%s - created_at) * 1000 as integer)), position, error_code,
              created_at * 1000, {IS_REORDERED}"""
_DELETE = "delete from baton_outbox_entry where id in (select value from json_each(%s))"
_FAIL = """
    update baton_outbox_entry set error_code = %s, error = %s, due_at = %s + %s, request_id = %s
     where id = %s and request_id = %s"""


class SqliteStore(Store):
    _sql = Dialect(
        table="baton_outbox_entry",
        among="in (select value from json_each(%s))",
        now="((julianday('now') - julianday('1970-01-01')) * 86400)",
        second="1",
        is_pending="(due_at is not null)",
        bytes_of="length(cast({} as blob))",
        start_input="cast(json_extract(options, '$.startInput') as text)",
        other_options="json_remove(options, '$.startInput')",
        taken=f"""in (
            select id
              from (select id, sum({_SIZE}) over (order by id) - {_SIZE} as earlier from line)
             where earlier < {CLAIM_BYTES_MAX})""",
        skip_locked="",
    )

    def claim(self, namespace: str) -> list[Entry]:
        # It reads first, so that an idle relay never takes the lock that all writers share.
        now, claimed_bytes, is_followed = time.time(), 0, {}
        for is_retry in (True, False):
            for id, size_bytes, has_later in self._run(_DUE, namespace, now, is_retry):
                if claimed_bytes < CLAIM_BYTES_MAX:
                    claimed_bytes += size_bytes
                    is_followed[id] = has_later
        if not is_followed:
            return []
        self._run("pragma synchronous = extra")
        rows = self._run(_CLAIM, now + LEASE_SECONDS, json.dumps(list(is_followed)), now, now)
        entries = (Entry(*row) for row in rows)
        return [one._replace(waited_ms=0) if is_followed[one.id] else one for one in entries]

    def delete(self, ids: Sequence[str]) -> None:
        self._run(_DELETE, json.dumps(ids))

    def fail(self, entry: Entry, refusal: Refusal) -> None:
        code, message, seconds, next_id = refusal
        self._run(_FAIL, code, message, time.time(), seconds, next_id, entry.id, entry.request_id)
