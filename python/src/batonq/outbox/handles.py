"""The ids of entries, which also give the results of their jobs and runs."""

from collections.abc import Callable
from typing import Any, Generic

from typing_extensions import Self, TypeVar

from ..client.api import Api
from ..client.http.driver import block
from ..client.jobs import RemoteJob
from ..client.runs import RemoteRun
from ..duration import Duration
from ..errors import refuse
from ..typed.plain_text import PlainText

R = TypeVar("R", default=Any)


class _EntryId(PlainText):
    _remote: Callable[[], RemoteJob | RemoteRun]

    @classmethod
    def _of(
        cls, id: str, kind: type[RemoteJob | RemoteRun], api: Callable[[], Api], target: object
    ) -> Self:
        """`target` is a task or workflow, a prepared call of one, or a name."""
        defined = getattr(target, "task" if kind is RemoteJob else "workflow", target)
        handle = cls(id)
        handle._remote = lambda: kind(api(), id, getattr(defined, "signature", None))
        return handle

    @property
    def id(self) -> str:
        """Where the outbox is in Baton's database, it names the job or run after the commit."""
        return str(self)

    def __reduce__(self) -> tuple[type[str], tuple[str]]:
        return str, (self.id,)

    async def _result(self, timeout: Duration | None) -> Any:
        uuid_version = self[14]
        if uuid_version != "8":
            refuse(
                "the entry was written, but result() needs a current outbox in Baton's database; "
                "run baton outbox install again"
            )
        return await self._remote().result(timeout)


class OutboxHandle(_EntryId, Generic[R]):
    """The id of an entry. A copy of it is a plain string."""

    def result(self, timeout: Duration | None = None) -> R:
        """Waits for the end of its job or run. Call it after the commit."""
        result: R = block(self._result(timeout))
        return result


class AsyncOutboxHandle(_EntryId, Generic[R]):
    """The id of an entry. A copy of it is a plain string."""

    async def result(self, timeout: Duration | None = None) -> R:
        """Waits for the end of its job or run. Await it after the commit."""
        result: R = await self._result(timeout)
        return result
