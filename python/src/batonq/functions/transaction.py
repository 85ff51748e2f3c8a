"""`transaction`: commits the writes of a step or job with its result, in the user's PostgreSQL."""

import asyncio
import inspect
import sys
import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import AsyncExitStack
from typing import Any, Protocol

from ..client.http.driver import block
from ..client.transaction import Transaction
from ..errors import BatonError, Fatal
from .attempt import current_attempt
from .results import ResultType

# Turns `synchronous_commit` on if the session has it off: a crash of PostgreSQL must not lose the
# writes of a step that is recorded as succeeded.
_BEGIN = """select cast(pg_current_xact_id() as text),
                   set_config('synchronous_commit',
                              replace(current_setting('synchronous_commit'), 'off', 'on'), true)
             where to_regclass('baton_outbox.step_result') is not null"""
_CLAIM = """insert into baton_outbox.step_result (key)
            select cast(%(key)s as text) where cast(pg_current_xact_id() as text) = %(id)s
                on conflict do nothing returning key"""
# `baton outbox prune` of release 0.6 recognises a job's row only by a date in the future. It would
# delete any other row whose run does not exist, and a redriven job would then write again.
_CLAIM_OF_JOB = """insert into baton_outbox.step_result (key, created_at)
                   select cast(%(key)s as text), clock_timestamp() + interval '10000000 hours'
                    where cast(pg_current_xact_id() as text) = %(id)s
                       on conflict do nothing returning key"""
_READ = "select result from baton_outbox.step_result where key = %(key)s"
_READ_KEY = "select key from baton_outbox.step_result where key = %(key)s"
_WRITE = """update baton_outbox.step_result set result = %(result)s
             where key = %(key)s and cast(pg_current_xact_id() as text) = %(id)s returning result"""
_STATUS = "select pg_xact_status(cast(cast(%(id)s as text) as xid8))"
# Both conditions are needed. The status detects an outer transaction that is still open, and a
# missing row detects a rollback to a savepoint.
_READ_COMMITTED = _READ + " and pg_xact_status(cast(cast(%(id)s as text) as xid8)) = 'committed'"
# The delays between checks of a commit. Their sum outlasts a restart of PostgreSQL.
_CHECK_DELAYS_S = (0, 0.2, 1, 4, 10)
_STAYS_OPEN = "needs one transaction that stays open while its code runs"
_COMMITTED_EARLY = (
    "the code of ctx.transaction has committed by itself, without a result; "
    "undo it by hand and skip this step"
)
_SAME_KIND = "needs def with a blocking database, and async def with an asynchronous one"


class Keyed(Protocol):
    """The attempt that a transaction belongs to."""

    @property
    def idempotency_key(self) -> str: ...

    @property
    def stopped_by(self) -> Exception | None: ...


class Database:
    """The user's database, in which `begin` opens a transaction.

    Unless `is_async`, the coroutines of this class never suspend, so that `block` can run them.
    """

    def __init__(
        self,
        begin: Callable[[], Any],
        result: ResultType,
        *,
        is_async: bool,
        attempt: Keyed | None = None,
    ) -> None:
        """`attempt` is that of a job. Without it, the transaction belongs to the current step."""
        self._attempt = attempt
        self._begin = begin
        self._result = result
        self._is_async = is_async

    def as_code(self, method: Callable[..., Awaitable[Any]], *bound: Any) -> Callable[..., Any]:
        """Wraps `run` or `undo` as the code of a step: an `async def`, or a blocking function."""

        async def code(*args: Any) -> Any:
            return await method(*bound, *args)

        return code if self._is_async else lambda *args: block(code(*args))

    async def run(self, code: Callable[..., Any], *args: Any) -> Any:
        """Runs `code(tx, *args)`, unless its step has committed before."""

        async def work(tx: Any, _id: str) -> str:
            value = await self._call(code, tx, *args)
            try:
                return (self._result.encode(value) or b"").decode()
            except BatonError as error:
                raise Fatal(error.message, code="invalid_argument") from None

        return self._result.decode((await self._once(work)).encode())

    async def undo(self, code: Callable[..., Any], answer: object, key: str) -> object:
        """Runs `code(tx, result)` if the key has committed, and else bars a late attempt."""

        async def work(tx: Any, id: str) -> str:
            if await self._value(tx, _CLAIM, key=key, id=id) is None:
                if (text := await self._value(tx, _READ, key=key)) is None:
                    raise Fatal(_COMMITTED_EARLY, code="result_lost")
                await self._call(code, tx, self._result.decode(text.encode()))
            return ""

        await self._once(work)
        return answer

    async def _once(self, work: Callable[[Any, str], Awaitable[str]]) -> str:
        """The row is claimed first, so an overlapping attempt waits, and then reads the result."""
        step, text = self._attempt or current_attempt.get(), None
        key = step.idempotency_key
        claim = _CLAIM if self._attempt is None else _CLAIM_OF_JOB
        async with AsyncExitStack() as stack:
            tx = await self._enter(stack)
            if (id := await self._value(tx, _BEGIN)) is None:
                raise _misuse("needs the table baton_outbox.step_result; run baton outbox install")
            if await self._value(tx, claim, key=key, id=id) is None:
                text = await self._value(tx, _READ, key=key)
            else:
                result = await work(tx, id)
                if step.stopped_by:
                    raise step.stopped_by
                text = await self._value(tx, _WRITE, key=key, id=id, result=result)
                if text is None and await self._value(tx, _READ_KEY, key=key):
                    # `Fatal` would state that it had no effect. The next attempt fails for good.
                    raise BatonError("invalid_argument", f"ctx.transaction {_STAYS_OPEN}")
        if text is None:
            raise _misuse(_STAYS_OPEN)
        # `engine.connect` and `Session` look like `engine.begin`, but roll back without an error.
        if not await self._has_committed(key, id):
            advice = "needs a context manager that commits, such as engine.begin"
            if await self._never_commits(id):
                raise _misuse(advice)
            # Not `Fatal`: the cause may be transient, and an outer transaction may still commit.
            raise BatonError("invalid_argument", f"ctx.transaction did not commit; it {advice}")
        return text

    async def _never_commits(self, id: str) -> bool:
        """Whether `begin` has rolled back this transaction, and also rolls back an empty one."""
        async with AsyncExitStack() as stack:
            empty = await self._value(await self._enter(stack), _BEGIN) or id
        async with AsyncExitStack() as stack:
            tx = await self._enter(stack)
            return {await self._value(tx, _STATUS, id=one) for one in (id, empty)} == {"aborted"}

    async def _has_committed(self, key: str, id: str) -> bool:
        """Checks the commit. Errors are retried: they would fail a step that may have committed."""
        delays, answer = iter(_CHECK_DELAYS_S), None
        while answer is None:
            try:
                async with AsyncExitStack() as stack:
                    tx = await self._enter(stack)
                    answer = await self._value(tx, _READ_COMMITTED, key=key, id=id) is not None
            except Exception:
                if answer is not None:
                    break
                if (seconds := next(delays, None)) is None:
                    raise
                if self._is_async:
                    await asyncio.sleep(seconds)
                else:
                    time.sleep(seconds)
        return answer

    async def _enter(self, stack: AsyncExitStack) -> Any:
        manager = self._begin()
        if self._is_async and inspect.iscoroutine(manager):
            manager = await manager
        if not hasattr(manager, "__aenter__" if self._is_async else "__enter__"):
            raise _misuse(_SAME_KIND)
        if self._is_async:
            return await stack.enter_async_context(manager)
        tx = stack.enter_context(manager)
        return (
            _connection_of(manager) if type(manager).__module__ == "django.db.transaction" else tx
        )

    async def _call(self, code: Callable[..., Any], *args: Any) -> Any:
        value = code(*args)
        if not inspect.isawaitable(value):
            return value
        if not self._is_async:
            raise _misuse(_SAME_KIND)
        return await value

    async def _value(self, tx: Any, sql: str, **values: str) -> str | None:
        row = await Transaction(tx, is_async=self._is_async).first_row(sql, values)
        return next(iter(row.values() if isinstance(row, Mapping) else row or ()), None)


def _connection_of(atomic: Any) -> Any:
    """Returns the connection of Django's `atomic`, which yields nothing to its `with` block."""
    connection = sys.modules["django.db.transaction"].get_connection(atomic.using)
    if connection.vendor != "postgresql":
        raise _misuse(f"needs PostgreSQL, got {connection.vendor}")
    return connection


def _misuse(problem: str) -> Fatal:
    return Fatal(f"ctx.transaction {problem}", code="invalid_argument")
