"""What a relay needs of the table."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from typing import Any, NamedTuple
from uuid import uuid4

from ..memory import memory_bytes

LEASE_SECONDS = 30
# Of new entries, and as many that were tried before: neither kind starves the other.
CLAIM_ENTRIES_MAX = 100
# A claim ends with the entry that exceeds this.
CLAIM_BYTES_MAX = 8 * 1024 * 1024
# Of an entry's input and options as text. Delivering it takes several copies.
ENTRY_BYTES_MAX = memory_bytes() // 8
# The options of a message have the input of the run that it starts. No valid name is cut.
CONTENT = f"""
    cast(id as text), kind, substr(name, 1, 2000) as name,
    case when {{size}} <= {ENTRY_BYTES_MAX} then input else '' end as input,
    case when {{size}} <= {ENTRY_BYTES_MAX} then cast(options as text) else '' end as options,
    cast(request_id as text), attempts"""

# Jobs of other tasks are left out if their refusal shows that they have no order to keep.
JOBS_UP_TO = """
    kind = 'job' and debounce_id is null and position <= (select max(position) from given)
    and (name in (select name from given) or coalesce(error_code, '')
         not in ('task_not_found', 'permission_denied', 'job_limit_reached'))"""
BEHIND = "debounce_id = (select debounce_id from given) and position > (select position from given)"
LINE = f"""
    with given as (select name, position, debounce_id from {{table}} where id {{among}}),
    line as (
      select id, position, {{measured}}
        from {{table}}
       where namespace = %s and due_at is not null and {{which}}
       order by position
       limit {CLAIM_ENTRIES_MAX}
    )
    select {CONTENT}, cast({{waited}} * 1000 as bigint) as waited_ms, true as is_in_order
      from {{table}}
     where id {{taken}}
     order by position"""


class Entry(NamedTuple):
    """A claimed entry. Its options are unchecked JSON text: the SQL function takes any.

    They are empty if the entry is too large to be read.
    """

    id: str
    kind: str
    name: str
    input: str
    options: str
    request_id: str
    attempts: int
    waited_ms: int
    is_in_order: bool = False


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

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connect = connect
        self._connection: Any = None

    @abstractmethod
    def claim(self, namespace: str) -> list[Entry]:
        """Hides due entries from other relays for a lease, and returns them.

        Entries with one debounce key go one after the other, so that the last input wins. All but
        the last get their full delay, so that a backlog still becomes one job.
        """

    def line(self, namespace: str, which: str, ids: Sequence[str]) -> list[Entry]:
        """The first pending `JOBS_UP_TO` these entries, or those `BEHIND` one, even if claimed."""
        return []

    @abstractmethod
    def delete(self, ids: Sequence[str]) -> None:
        """An entry must not come back after its receipt was released."""

    @abstractmethod
    def fail(self, entry: Entry, refusal: Refusal) -> None:
        """Changes nothing if the entry has got a new request id since it was claimed."""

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
        return rows


def new_request_id() -> str:
    """The prefix makes Baton keep its receipt until a relay releases it."""
    return "ffffffff" + str(uuid4())[8:]
