"""What an attempt leaves for the later attempts of its job: a checkpoint, and transactions."""

import asyncio
import re
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from functools import cached_property
from typing import Any, NamedTuple

from ..client.follow_ups import FOLLOW_UPS, FollowUps
from ..client.http.driver import block
from ..errors import BatonError, refuse, shown
from ..gen import wire
from ..limit_report import UsageReporter
from ..typed.shape import Shape
from .redactor import Redactor

_PLAIN = Shape()
_CHECKPOINT_BYTES_MAX = 64 * 1024
_NAME = re.compile(r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]{1,128}")


class JobState(UsageReporter):
    """The part of a `JobContext` that is the same in a worker, an isolated process and a test."""

    job: wire.LeasedJob
    stop_reason: Exception | None = None

    def _exchange_checkpoint(self, text: bytes, *, is_blocking: bool) -> Future[bytes]:
        """Saves `text` as the checkpoint. If `text` is empty, loads it instead (empty if none)."""
        raise NotImplementedError

    def save_checkpoint(self, value: object) -> None:
        self._exchange_checkpoint(self._checkpoint_json(value), is_blocking=True).result()

    async def asave_checkpoint(self, value: object) -> None:
        text = self._checkpoint_json(value)
        await asyncio.wrap_future(self._exchange_checkpoint(text, is_blocking=False))

    def load_checkpoint(self) -> Any:
        text = self._exchange_checkpoint(b"", is_blocking=True).result()
        return _PLAIN.read("checkpoint", text or b"null")

    async def aload_checkpoint(self) -> Any:
        text = await asyncio.wrap_future(self._exchange_checkpoint(b"", is_blocking=False))
        return _PLAIN.read("checkpoint", text or b"null")

    def _checkpoint_json(self, value: object) -> bytes:
        text = _PLAIN.encode("checkpoint", value)
        if len(text) > _CHECKPOINT_BYTES_MAX:
            limit = f"at most {_CHECKPOINT_BYTES_MAX} bytes of JSON, got {len(text)}"
            details = {"bytes": len(text), "bytesMax": _CHECKPOINT_BYTES_MAX}
            raise BatonError("payload_too_large", f"checkpoint must be {limit}", details)
        # A secret in a result is redacted. A checkpoint is refused instead, because the next
        # attempt would continue from a value that differs from the saved one.
        if (secrets := self.job.secrets.secrets) and Redactor(secrets).json(text) != text:
            advice = "read it from the input in each attempt"
            refuse(f"checkpoint must not contain a secret of the job's input; {advice}")
        return text

    def transaction(
        self, name: str, begin: Any, code: Any, /, *args: Any, returns: Any = None
    ) -> Any:
        return block(self._transact(name, begin, code, args, returns, is_async=False))

    def atransaction(
        self, name: str, begin: Any, code: Any, /, *args: Any, returns: Any = None
    ) -> Coroutine[Any, Any, Any]:
        return self._transact(name, begin, code, args, returns, is_async=True)

    @cached_property
    def _transactions(self) -> dict[str, object]:
        """The calls of this attempt that are under way or have committed, by name."""
        return {}

    async def _transact(
        self,
        name: str,
        begin: Callable[[], Any],
        code: Callable[..., Any],
        args: tuple[Any, ...],
        returns: Any,
        *,
        is_async: bool,
    ) -> Any:
        from ..functions.results import result_type, result_type_of
        from ..functions.transaction import Database

        if not isinstance(name, str) or not _NAME.fullmatch(name):
            wanted = "a name of 1 to 128 characters"
            refuse(f"the first argument of transaction must be {wanted}, got {shown(name)}")
        if not callable(begin) or not callable(code):
            refuse(f"transaction {name} needs functions, such as engine.begin and its code")
        job = self.job
        # The key begins with the id of the run or job, whose existence keeps the transaction's row
        # from being pruned. The TypeScript SDK builds the same key.
        key = f"{job.run_id or job.job_id}:job:{job.idempotency_key or job.job_id}:{name}"
        result = result_type_of(code) if returns is None else result_type(returns)
        call = _Call(key, self)
        # A name can be used once. A second call, as in a loop, would find the stored result of the
        # first, and skip its own writes.
        if self._transactions.setdefault(name, call) is not call:
            advice = "give each one its own name, such as one with the id of its row"
            refuse(f'the handler has already run the transaction "{name}"; {advice}')
        # The transaction numbers its follow-up calls separately, because a retry skips it once it
        # has committed. With the handler's numbering, a later equal call would get a skipped call's
        # key.
        outer = FOLLOW_UPS.set(follow_ups := FollowUps(key))
        try:
            return await Database(begin, result, is_async=is_async, attempt=call).run(code, *args)
        except BaseException:
            # The handler may try again, as after a serialization failure.
            del self._transactions[name]
            raise
        finally:
            follow_ups.end()
            FOLLOW_UPS.reset(outer)


class _Call(NamedTuple):
    idempotency_key: str
    job: JobState

    @property
    def stopped_by(self) -> Exception | None:
        return self.job.stop_reason
