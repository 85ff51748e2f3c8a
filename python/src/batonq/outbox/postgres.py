"""The relay's statements on PostgreSQL."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from ..errors import BatonError
from .store import (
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

OUTBOX_SQL: str = Path(__file__).with_name("schema.sql").read_text("utf-8")
"""Creates the outbox in your database, as `baton outbox install` does. Safe to run again."""

# `isfinite` keeps the planner from reading the index `entry_due` whole for each entry.
_SAME_DEBOUNCE = """
    select other.id from baton_outbox.entry as other
     where other.debounce_id = entry.debounce_id and isfinite(other.due_at) is not null
     order by other.position"""
_SIZE = "(octet_length(input) + octet_length(options::text))"
# Measuring options reads them whole. PostgreSQL evaluates `sized` only as far as it is read,
# whereas a filter would measure the whole backlog for each claim.
_TAKEN = f"""= any(array(
    with sized as materialized (
      select id, count(*) over so_far as place, sum({_SIZE}) over so_far as bytes
        from line
      window so_far as (rows unbounded preceding)
    )
    select id from sized
     limit (select place from sized where bytes >= {CLAIM_BYTES_MAX} limit 1)))"""
_CLAIM = f"""
    with line as materialized (
      select id, input, options
        from (values (false), (true)) as kinds(is_retry)
       cross join lateral (
              select id, due_at, input, options
                from baton_outbox.entry
               where namespace = %s and (attempts > 0) = kinds.is_retry and due_at <= now()
                 and (debounce_id is null or {IS_EVENT} or id = ({_SAME_DEBOUNCE} limit 1))
               order by due_at
               limit {CLAIM_ENTRIES_MAX}
                 for update skip locked) as entry
       order by due_at, id
    )
    update baton_outbox.entry
       set {CLAIMED}, due_at = now() + interval '{LEASE_SECONDS} s'
     where id {_TAKEN}
    returning {CONTENT.format(size=_SIZE)},
              case when id <> ({_SAME_DEBOUNCE} desc limit 1) then 0
                   else greatest(0, floor(extract(epoch from now() - created_at) * 1000))
              end::bigint as waited_ms, position, error_code,
              (extract(epoch from created_at) * 1000)::float8 as written_at_ms,
              {IS_REORDERED}"""
_DURABLY = """
    with changed as ({})
    select set_config('synchronous_commit',
                      replace(current_setting('synchronous_commit'), 'off', 'on'), true)"""
_DELETE = _DURABLY.format("delete from baton_outbox.entry where id = any(%s::uuid[])")
_FAIL = _DURABLY.format("""
    update baton_outbox.entry
       set error_code = %s, error = %s, due_at = now() + %s::float8 * interval '1 s',
           request_id = %s::uuid
     where id = %s::uuid and request_id = %s::uuid""")
_OUTDATED = """
    select 1 from pg_proc
     where pronamespace = to_regnamespace('baton_outbox') and proname = 'enqueue'
    having not bool_or(strpos(prosrc, 'fillSecrets') > 0)"""
# Without these, a database that vanishes stalls the relay for hours.
_TIMEOUTS = {
    "connect_timeout": 10,
    "keepalives_idle": 10,
    "keepalives_interval": 5,
    "tcp_user_timeout": 30_000,
}


class PostgresStore(Store):
    _sql = Dialect(
        table="baton_outbox.entry",
        among="= any(array(select json_array_elements_text(%s::text::json)::uuid))",
        now="now()",
        second="interval '1 s'",
        is_pending="isfinite(due_at)",
        bytes_of="octet_length({})",
        start_input="options ->> 'startInput'",
        other_options="(options - 'startInput')::text",
        taken=_TAKEN,
        skip_locked="for update skip locked",
    )

    def claim(self, namespace: str) -> list[Entry]:
        return [Entry(*row) for row in self._run(_CLAIM, namespace)]

    def is_outdated(self) -> bool:
        return bool(self._run(_OUTDATED))

    def delete(self, ids: Sequence[str]) -> None:
        self._run(_DELETE, list(ids))

    def fail(self, entry: Entry, refusal: Refusal) -> None:
        self._run(_FAIL, *refusal, entry.id, entry.request_id)


def connector_of(url: str) -> Callable[[], Any]:
    """Connects with psycopg. Raises `invalid_argument` without quoting the string."""
    import psycopg

    try:
        options: dict[str, Any] = {**_TIMEOUTS, **psycopg.conninfo.conninfo_to_dict(url)}
    except psycopg.ProgrammingError:
        message = "database must be a string such as postgresql://app@host/app"
        raise BatonError("invalid_argument", message) from None
    # Older versions of PgBouncer do not support prepared statements.
    return lambda: psycopg.connect(autocommit=True, prepare_threshold=None, **options)
