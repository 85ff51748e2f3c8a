"""Saves and loads the checkpoint of a job, through outages for as long as its attempt runs."""

import asyncio
import logging

from google.protobuf.message import Message

from ..errors import BatonError
from ..gen import wire
from .attempt import Attempt
from .attempt_values import AttemptValues

_TRANSIENT = ("connection_failed", "deadline_exceeded", "unavailable", "resource_exhausted")
_RETRY_S = 1
_logger = logging.getLogger("batonq.worker")


class ServerCheckpoints:
    def __init__(self, attempt: Attempt, values: AttemptValues) -> None:
        self._attempt = attempt
        self._values = values
        self._turn = asyncio.Lock()
        self._sequence = 0

    async def exchange(self, text: bytes) -> bytes:
        """Implements `JobState._exchange_checkpoint`. Calls take effect in the order of arrival.

        A load returns a line with the suffix for follow-up keys, and then the checkpoint.
        """
        job_id, attempt = self._attempt.id, self._attempt.attempt
        async with self._turn:
            if not text:
                load = wire.LoadJobCheckpointRequest(job_id=job_id, attempt=attempt)
                reply = await self._call("LoadJobCheckpoint", load)
                saved = wire.LoadJobCheckpointResponse.FromString(reply)
                loaded = await self._values.open_checkpoint(saved.checkpoint)
                return b"%b\n%b" % (saved.key_suffix.encode(), loaded)
            self._sequence += 1
            save = wire.SaveJobCheckpointRequest(job_id=job_id, attempt=attempt)
            save.sequence, save.checkpoint = (
                self._sequence,
                await self._values.seal_checkpoint(text),
            )
            await self._call("SaveJobCheckpoint", save)
            return b""

    async def _call(self, method: str, request: Message) -> bytes:
        attempt, data = self._attempt, request.SerializeToString()
        while not attempt.is_over:
            try:
                return await attempt.host.ask("call", f"WorkerService/{method}", data)
            except BatonError as error:
                if error.code not in _TRANSIENT:
                    raise
                _logger.warning(
                    "the checkpoint of job %s waits for a server: %s", attempt.id, error
                )
            await asyncio.sleep(_RETRY_S)
        raise BatonError("stale_lease", "the attempt is over")
