"""Reads and writes the stored and encrypted values of one attempt.

If a value cannot be read, the job is snoozed or its run is paused, so no attempt is used up. If a
result cannot be written yet, the write is retried, because the handler's work is already done.
"""

import asyncio
import base64
import json
import logging
import math
from collections.abc import Callable

from google.protobuf.message import Message

from ..errors import BatonError
from ..gen import wire
from ..job_error import job_error
from ..json_text import to_json
from ..values import Codec, Sealer, ValueLimits, escape, has_marker, is_plain, open_payload
from ..values.opaque import as_opaque
from .activation import FUNCTION_PREFIX
from .attempt import Attempt
from .handler import JSON_TYPES
from .outcome import Ended

_OF_PAYLOAD = ("payload_too_large", "malformed_json", "opaque_value")
_LASTING = ("value_unreadable", "value_not_found")
_RETRY_S = 1
_logger = logging.getLogger("batonq.worker")


class AttemptValues:
    """Also the `PartStore` for sealing and opening, which run in threads and may block."""

    def __init__(
        self, attempt: Attempt, codec: Codec | None, limits: Callable[[], ValueLimits]
    ) -> None:
        self._attempt = attempt
        self._job = attempt.job
        self._codec = codec
        self._limits = limits

    def is_plain(self, text: bytes) -> bool:
        return not text or is_plain(text, self._limits().payload_bytes_max, self._codec)

    async def open_input(self) -> None:
        job = self._job
        if not has_marker(job.input):
            return
        # `is_patient=False`: in an outage, a job that has not started is snoozed and frees its
        # slot.
        if job.input_content_type in JSON_TYPES:
            job.input = await self.open(job.input, is_patient=False)
        elif as_opaque(job.input):
            job.input = base64.b64decode(json.loads(await self.open(job.input, is_patient=False)))

    async def open(self, payload: bytes, *, is_patient: bool = True) -> bytes:
        """Raises `Ended`."""

        def work(_: object = None) -> bytes:
            return open_payload(payload, self, self._codec)

        try:
            with self._attempt.transfer():
                return await (self.patiently if is_patient else self._attempt.host.threads.run)(
                    work
                )
        except BatonError as error:
            raise self._unreadable(error) from None

    async def seal_result(self, outcome: wire.Outcome) -> wire.Outcome:
        text, redactor = outcome.result, self._attempt.redactor

        def work(sealer: Sealer) -> bytes:
            # The server cannot redact an encrypted or stored result, so the worker does.
            safe = redactor.json(text) if redactor else text
            if self._job.task.startswith(FUNCTION_PREFIX):
                is_reason = text.startswith(b'{"kind":"mismatch"')
                return safe if is_reason else sealer.seal_members(safe)
            # Conductor's interpreter reads results, and gives its jobs a limit of their own.
            if not self._job.HasField("result_bytes_max"):
                return sealer.seal(safe, "result")
            limits = ValueLimits(self._job.result_bytes_max, 0)
            return Sealer(self, limits).seal(text, "result")

        try:
            with self._attempt.transfer():
                return wire.Outcome(kind="succeeded", result=await self.patiently(work))
        except BatonError as error:
            return wire.Outcome(kind="failed", error=result_error(error))

    async def seal_chunks(self, append: wire.StreamAppend) -> None:
        """Chunks are never stored by reference."""

        def work(sealer: Sealer) -> list[bytes]:
            return [_inline(sealer).seal(chunk, "chunk") for chunk in append.chunks]

        if self._codec is not None:
            append.chunks[:] = await self.patiently(work)
        elif any(map(has_marker, append.chunks)):
            append.chunks[:] = [escape(chunk) for chunk in append.chunks]

    async def seal_checkpoint(self, text: bytes) -> bytes:
        """A checkpoint is never stored by reference either."""
        if self._codec is None:
            return escape(text)
        return await self.patiently(lambda sealer: _inline(sealer).seal(text, "checkpoint"))

    async def open_checkpoint(self, payload: bytes) -> bytes:
        """Raises `BatonError`."""
        if not has_marker(payload):
            return payload
        return await self.patiently(lambda _: open_payload(payload, self, self._codec))

    async def patiently[T](self, work: Callable[[Sealer], T]) -> T:
        """Runs `work` in a thread, and retries it through outages of the server or the codec."""
        while True:
            try:
                return await self._attempt.host.threads.run(
                    lambda: work(Sealer(self, self._limits(), self._codec))
                )
            except Exception as error:
                if self._attempt.is_over or getattr(error, "code", "") in _OF_PAYLOAD + _LASTING:
                    raise
                _logger.warning("job %s cannot move a value yet: %s", self._job.job_id, error)
            await asyncio.sleep(_RETRY_S)

    def put_part(self, value_id: str, index: int, data: bytes, /) -> None:
        job_id = self._job.job_id
        self.call(
            "PutPart", wire.PutValuePartRequest(id=value_id, index=index, data=data, job_id=job_id)
        )

    def get_part(self, value_id: str, index: int, /) -> bytes:
        request = wire.GetValuePartRequest(id=value_id, index=index)
        return wire.ValuePart.FromString(self.call("GetPart", request)).data

    def call(self, method: str, request: Message) -> bytes:
        """Calls the `ValueService` through the link. It blocks, so never call it on the loop."""
        host = self._attempt.host
        asked = host.ask("call", f"ValueService/{method}", request.SerializeToString())
        return asyncio.run_coroutine_threadsafe(asked, host.loop).result()

    def _unreadable(self, cause: BatonError) -> Ended:
        job, error = self._job, job_error(cause.code, cause.message)
        _logger.warning("%s %s cannot run: %s", job.task, job.job_id, cause)
        # A stopped run cannot be paused: it would end without its compensations.
        if job.task.startswith(FUNCTION_PREFIX) and (
            cause.code in _OF_PAYLOAD
            or (cause.code in _LASTING and not json.loads(job.input).get("isEnding"))
        ):
            result = {"kind": "mismatch", "value": f"The run cannot go on: {cause}"}
            return Ended(wire.Outcome(kind="succeeded", result=to_json("result", result)))
        if cause.code in _OF_PAYLOAD:
            return Ended(wire.Outcome(kind="failed", error=error))
        delay_ms = min(60_000, math.ceil(100 * 1.3 ** min(job.attempt, 30)))
        return Ended(wire.Outcome(kind="snoozed", delay_ms=delay_ms, error=error))


def _inline(sealer: Sealer) -> Sealer:
    return sealer._replace(limits=sealer.limits._replace(payload_bytes_max=2**31))


def result_error(cause: BatonError) -> wire.JobError:
    code = cause.code if cause.code == "payload_too_large" else "invalid_result"
    return job_error(code, cause.message)
