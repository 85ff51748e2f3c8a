"""The relay's access to the outbox table, and the SQL that PostgreSQL and SQLite share."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from typing import Any, ClassVar, Literal, NamedTuple
from uuid import uuid4

from ..client.submissions import ENTRY_NAME
from ..memory import memory_bytes

LEASE_SECONDS = 30
# A claim takes this many new entries and this many retries, so neither kind starves the other.
CLAIM_ENTRIES_MAX = 100
# A claim ends with the entry that exceeds this.
CLAIM_BYTES_MAX = 8 * 1024 * 1024
# The size limit of an entry's input plus options. Delivery keeps several copies in memory.
ENTRY_BYTES_MAX = memory_bytes() // 8
HEADS_MAX = 1_000
# The size limit of an input or of options that the server gets for computing order keys.
_OUTLINE_BYTES_MAX = 1024 * 1024

# The error code of a parked entry: one that waits for an earlier entry.
PARKED = "waiting"
# The error code that parks a job whose ordered key comes from the server, not from its entry.
ORDER_REQUIRED = "order_required"
WAITS = (PARKED, ORDER_REQUIRED)
# The prefix of every later error message of an entry that has had `order_required`. Without it, the
# next error would erase that fact, and other jobs could overtake the entry.
REORDERED = "The job got its ordered key at the server. "
IS_REORDERED = f"""(error_code = '{ORDER_REQUIRED}'
    or substr(error, 1, {len(REORDERED)}) = '{REORDERED}') is true"""
# A job that is refused with one of these codes does not block the jobs of other tasks.
TASK_REFUSALS = ("task_not_found", "permission_denied")
# Errors that are about the entry itself. After any other error, later entries must not overtake it.
REFUSALS = (
    *TASK_REFUSALS,
    *("job_limit_reached", "run_limit_reached", "resource_exhausted", "input_check_timed_out"),
    *("workflow_not_found", "run_not_found", "run_finished"),
    *("secret_not_found", "secret_key_missing", "value_not_found"),
)
# The error code by which `baton outbox discard` asks for a quarantine.
_GIVEN_UP = "given_up"

IS_EVENT = f"(kind = 'run' and name = '{ENTRY_NAME}')"
# The length limit truncates no valid name.
_NAMES = f"""cast(id as text), case when {IS_EVENT} then 'event' else kind end as kind,
    substr(name, 1, 2000) as name"""
# The size limit also covers options, because a message's options have the input of a new run.
CONTENT = f"""{_NAMES},
    case when {{size}} <= {ENTRY_BYTES_MAX} then input else '' end as input,
    case when {{size}} <= {ENTRY_BYTES_MAX} then cast(options as text) else '' end as options,
    cast(request_id as text), attempts"""
CLAIMED = f"attempts = attempts + 1, error_code = nullif(error_code, '{PARKED}')"

# The quarantined entries that can block a key. Not given-up ones: an operator has discarded them.
_MAY_BLOCK = f"due_at is null and kind <> 'signal' and coalesce(error_code, '') <> '{_GIVEN_UP}'"

Jobs = Literal["all", "unrefused", "none"]
_JOBS: dict[Jobs, str] = {
    "all": "true",
    "unrefused": f"error_code is null or error_code not in {REFUSALS}",
    "none": "false",
}


class Dialect(NamedTuple):
    """The SQL in which databases differ."""

    table: str
    among: str
    """The condition after `id` that matches a list of ids. Its parameter is a JSON list."""
    now: str
    second: str
    is_pending: str
    bytes_of: str
    start_input: str
    other_options: str
    """The options as text, without `startInput`."""
    taken: str
    """The condition after `id` that takes rows from `line` until they reach `CLAIM_BYTES_MAX`."""
    skip_locked: str


class Head(NamedTuple):
    id: str
    kind: str
    name: str
    position: int
    error_code: str | None
    is_parked: bool | None
    is_quarantined: bool
    is_reordered: bool = False


class Outline(NamedTuple):
    """See the message `EntryOutline`."""

    id: str
    kind: str
    name: str
    content: str
    options: str


class Entry(NamedTuple):
    """A claimed entry. Its options are unchecked JSON text: the SQL function takes any.

    `options` is empty if the entry is too large to be read.
    """

    id: str
    kind: str
    name: str
    input: str
    options: str
    request_id: str
    attempts: int
    waited_ms: int
    position: int = 0
    error_code: str | None = None
    written_at_ms: float | None = None
    is_reordered: bool = False
    is_in_order: bool = False

    @property
    def is_given_up(self) -> bool:
        """Whether an operator has discarded the entry.

        A retry from quarantine keeps the error code but resets `attempts`, so it does not count.
        """
        return self.error_code == _GIVEN_UP and self.attempts > 1

    @property
    def is_overtaken(self) -> bool:
        """Whether it was refused or parked, so that later events may have passed it."""
        return self.attempts > 1 or self.error_code is not None


class Refusal(NamedTuple):
    """What becomes of an entry that Baton has not accepted."""

    code: str
    message: str
    retry_seconds: float | None
    """None quarantines the entry."""
    next_request_id: str


class Store(ABC):
    """Each method commits durably, and is safe to repeat. One thread calls them.

    `connect` returns a DB-API connection that only this store uses.
    """

    _sql: ClassVar[Dialect]

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connect = connect
        self._connection: Any = None

    @abstractmethod
    def claim(self, namespace: str) -> list[Entry]:
        """Hides due entries from other relays for a lease, and returns them.

        Entries with one debounce key go one after the other, so that the last input wins. All but
        the last get their full delay, so that a backlog still becomes one job.
        """

    def is_outdated(self) -> bool:
        """Whether the outbox has an SQL function `enqueue` from before release 0.6."""
        return False

    def heads(
        self, namespace: str, between: tuple[int, int], except_ids: Sequence[str], jobs: Jobs
    ) -> list[Head]:
        """The first pending entries between two positions, claimed or not.

        With all jobs, it also lists the quarantined entries that can have an ordered key. One
        statement reads both kinds, or it could miss an entry that is retried meanwhile.
        """
        sql = self._sql

        def first(condition: str) -> str:
            return f"""
                select * from (
                  select {_NAMES}, position, error_code, {self._is_parked} as is_parked,
                         due_at is null as is_quarantined, {IS_REORDERED} as is_reordered
                    from {sql.table}
                   where namespace = %s and {condition} and position > %s and position < %s
                     and not (id {sql.among})
                   order by position
                   limit {HEADS_MAX}) as part"""

        pending = first(f"{sql.is_pending} and (kind <> 'job' or {_JOBS[jobs]})")
        quarantined = first(_MAY_BLOCK if jobs == "all" else "false")
        text = f"""select * from ({pending} union all {quarantined}) as head
                    order by position limit {HEADS_MAX}"""
        values = (namespace, *between, json.dumps(except_ids))
        return [Head(*row) for row in self._run(text, *values, *values)]

    def outlines(self, ids: Sequence[str], *, is_claim: bool) -> list[Outline]:
        """Returns outlines of the existing entries. Unless `is_claim`, up to a claim's bytes."""
        sql = self._sql
        start = f"coalesce({sql.start_input}, 'null')"
        start, input, options = (
            f"case when {sql.bytes_of.format(one)} > {_OUTLINE_BYTES_MAX} then '' else {one} end"
            for one in (start, "input", sql.other_options)
        )
        text = f"""
            with line as (
              select id, input, options from {sql.table}
               where id {sql.among} order by id limit {2 * CLAIM_ENTRIES_MAX}
            )
            select {_NAMES}, case when kind = 'signal' then {start} else {input} end as content,
                   {options} as options
              from {sql.table}
             where id {"in (select id from line)" if is_claim else sql.taken}"""
        return [Outline(*row) for row in self._run(text, json.dumps(ids))]

    def last_parked(self, namespace: str) -> int | None:
        """Returns the position of the last parked entry, or None."""
        text = f"""select max(position) from {self._sql.table}
                    where namespace = %s and (attempts > 0) = true and {self._is_parked}"""
        last: int | None = self._run(text, namespace)[0][0]
        return last

    def park(self, ids: Sequence[str], code: str, message: str) -> None:
        """Parks entries, and gives the attempt back, so that waiting leads to no quarantine."""
        sql = self._sql
        text = f"""
            update {sql.table}
               set error_code = %s, error = %s, due_at = {sql.now} + {LEASE_SECONDS} * {sql.second},
                   attempts = case when attempts > 1 then attempts - 1 else 1 end
             where id {sql.among} and {sql.is_pending} is true
            returning 1"""
        self._run(text, code, message, json.dumps(ids))

    def wake(self, ids: Sequence[str]) -> None:
        """Makes parked entries due in their order, so that a partial claim gets the earliest."""
        sql = self._sql
        text = f"""
            with own as materialized (
              select id, position from {sql.table}
               where id {sql.among} and {self._is_parked} is true {sql.skip_locked}
            )
            update {sql.table} as entry
               set due_at = {sql.now} - 0.001 * {sql.second}
                            * (select count(*) from own where own.position >= entry.position)
             where id in (select id from own)
            returning 1"""
        self._run(text, json.dumps(ids))

    @property
    def _is_parked(self) -> str:
        return f"(error_code in {WAITS} and due_at > {self._sql.now})"

    @abstractmethod
    def delete(self, ids: Sequence[str]) -> None:
        """Deletes entries durably. One that came back after its receipt's release would repeat."""

    @abstractmethod
    def fail(self, entry: Entry, refusal: Refusal) -> None:
        """Records a refusal, unless the entry has got a new request id since it was claimed."""

    def close(self) -> None:
        """Drops the connection. The next call opens a new one."""
        connection, self._connection = self._connection, None
        if connection is not None:
            with suppress(Exception):  # It is closed because it has failed.
                connection.close()

    def _run(self, sql: str, *values: object) -> list[Any]:
        if self._connection is None:
            self._connection = self._connect()
        with closing(self._connection.cursor()) as cursor:
            cursor.execute(sql, values)
            rows = list(cursor.fetchall())
        self._connection.commit()
        return [tuple(row.values()) if isinstance(row, Mapping) else row for row in rows]


def new_request_id() -> str:
    """Returns a request id whose prefix makes Baton keep the receipt until a relay releases it."""
    return "ffffffff" + str(uuid4())[8:]
