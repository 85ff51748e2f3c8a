"""Delivers one entry, exactly once.

An entry is always sent under its request id. Baton commits a receipt with the job or run, refuses
the id from then on, and keeps the receipt until the relay has deleted the entry and releases it.
So an entry can be sent again after any crash, and by two relays at once. Before an entry is
quarantined, `Recover` either finds that an earlier attempt was accepted, or makes the id void.
"""

import time
from base64 import b64decode
from collections.abc import Sequence
from typing import Any

import grpc
from google.protobuf.message import Message

from ..backoff import backoff
from ..client.api import Payload
from ..endpoint import Endpoint
from ..errors import BatonError
from ..gen import wire
from ..job_error import shortened
from ..memory import memory_bytes, parsed_bytes_of
from ..rpc import error_of_rpc, open_channel
from ..values import Codec, Sealer, ValueLimits
from ..values.opaque import as_opaque
from .line import Keys
from .requests import rpc_of
from .store import LEASE_SECONDS, PARKED, Entry, Outline, Refusal, new_request_id

_CALL_SECONDS = 10
_RETRY_SECONDS_MAX = 30
# Later, another relay may have finished the entry, and its released receipt may have expired.
_CLAIM_AGE_SECONDS_MAX = 300
_PERMANENT = {
    *("invalid_argument", "invalid_input", "invalid_workflow", "malformed_json", "opaque_value"),
    *("payload_too_large", "idempotency_conflict", "unique_conflict", "plugin_refused"),
    *("run_not_found", "run_finished", "change_refused"),
}
# A typing mistake, or a worker that is not deployed yet. These are retried for about a day.
_UNCERTAIN = {"task_not_found", "workflow_not_found", "input_check_timed_out"}
_UNCERTAIN_ATTEMPTS_MAX = 2_880
# A message to a key can be written before the entry that starts its run. It waits about a minute.
_EARLY_ATTEMPTS_MAX = 9


class Sender:
    """A channel to one server. Threads can share it."""

    def __init__(
        self, endpoint: Endpoint, route: tuple[str, str | None], codec: Codec | None
    ) -> None:
        self._endpoint = endpoint
        self._codec = codec
        self._channel = open_channel(grpc, endpoint, route)
        self._limits: ValueLimits | None = None

    def release(self, request_ids: Sequence[str]) -> None:
        """Releases the receipts of deleted entries."""
        request = wire.ReleaseReceiptsRequest(request_ids=request_ids)
        self._call("JobService/ReleaseReceipts", request)

    def keys_of(self, outlines: Sequence[Outline]) -> tuple[list[Keys], str]:
        """Asks the server for the entries' order keys. Returns them with their version."""
        if self._codec is not None and self._codec.key_id is not None:
            # The server must not see what this relay is going to encrypt.
            outlines = [one._replace(content="") for one in outlines]
        entries = [wire.EntryOutline(**one._asdict()) for one in outlines]
        data = self._call("JobService/GetOrderKeys", wire.GetOrderKeysRequest(entries=entries))
        answer = wire.GetOrderKeysResponse.FromString(data)
        keys = [Keys(tuple(one.holds), tuple(one.awaits), one.is_ordered) for one in answer.entries]
        return keys, answer.version

    def deliver(self, entry: Entry, claimed_at: float) -> Refusal | None:
        """Returns None when Baton has the entry, from this attempt or an earlier one."""
        if entry.is_given_up:
            return self._settle(entry, BatonError(entry.error_code or PARKED, "It was given up."))
        try:
            _check_age(claimed_at, LEASE_SECONDS)
            method, request = rpc_of(entry, self._seal)
            _check_age(claimed_at, _CLAIM_AGE_SECONDS_MAX)
            self._call(method, request, ("baton-request-id", entry.request_id))
        except BatonError as error:
            self._limits = None  # They may have changed.
            return self._settle(entry, error)
        except Exception as error:  # From a codec or token function. Other entries must go on.
            return retry_of(entry, BatonError("internal", repr(error)))
        return None

    def put_part(self, value_id: str, index: int, data: bytes) -> None:
        part = wire.PutValuePartRequest(id=value_id, index=index, data=data)
        self._call("ValueService/PutPart", part)

    def get_part(self, value_id: str, index: int) -> bytes:
        part = wire.GetValuePartRequest(id=value_id, index=index)
        return wire.ValuePart.FromString(self._call("ValueService/GetPart", part)).data

    def close(self) -> None:
        self._channel.close()

    def _settle(self, entry: Entry, error: BatonError) -> Refusal | None:
        is_permanent = entry.is_given_up or _is_permanent(entry, error.code)
        if not is_permanent and error.code != "request_id_used":
            return retry_of(entry, error)
        # Both services read the same receipts. A given-up entry uses JobService, because it may
        # have been given up for lack of the permission for runs.
        is_as_job = entry.kind == "job" or entry.is_given_up
        service = "JobService" if is_as_job else "RunService"
        try:
            answer = self._call(
                f"{service}/Recover", wire.RecoverRequest(request_id=entry.request_id)
            )
        except BatonError as unknown:
            return retry_of(entry, unknown)
        if is_as_job and wire.SubmitManyResponse.FromString(answer).jobs:
            return None
        if not is_as_job and wire.StartRunsResponse.FromString(answer).runs:
            return None
        return retry_of(entry, error)._replace(
            retry_seconds=None if is_permanent else 0, next_request_id=new_request_id()
        )

    def _seal(self, payload: Payload) -> bytes:
        if parsed_bytes_of(payload.json) > memory_bytes():  # Sealing parses each member.
            message = f"{payload.field} has too many objects and lists for the memory of this relay"
            raise BatonError("payload_too_large", message)
        limits = self._limits
        if limits is None:
            answer = self._call("ValueService/GetLimits", wire.GetValueLimitsRequest())
            told = wire.ValueLimits.FromString(answer)
            limits = self._limits = ValueLimits(told.payload_bytes_max, told.value_bytes_max)
        sealer = Sealer(self, limits, self._codec, payload.is_compared, payload.names_secrets)
        encoded = as_opaque(payload.json)
        if encoded and not encoded.stored:  # Its producer has a codec.
            return sealer.place(b64decode(encoded.base64), encoded.key_id, encoded.fingerprint)
        return sealer.seal(payload.json, payload.field)

    def _call(self, method: str, request: Message, *headers: tuple[str, str]) -> Any:
        call = self._channel.unary_unary(f"/baton.v1.{method}")
        metadata = (*self._endpoint.metadata(), *headers)
        try:
            return call(request.SerializeToString(), timeout=_CALL_SECONDS, metadata=metadata)
        except grpc.RpcError as error:
            raise error_of_rpc(error) from None


def _check_age(claimed_at: float, seconds_max: float) -> None:
    # The wall clock also counts a suspension of the machine.
    if abs(time.time() - claimed_at) > seconds_max:
        raise BatonError("deadline_exceeded", "the relay's claim has expired")


def _is_permanent(entry: Entry, code: str) -> bool:
    if code in _UNCERTAIN:
        return entry.attempts >= _UNCERTAIN_ATTEMPTS_MAX
    is_to_key = entry.kind == "signal" and " " in entry.name
    if is_to_key and code in ("run_not_found", "run_finished"):
        return entry.attempts >= _EARLY_ATTEMPTS_MAX
    return code in _PERMANENT


def retry_of(entry: Entry, error: BatonError) -> Refusal:
    seconds = backoff(entry.attempts - 1, 0.25, _RETRY_SECONDS_MAX)
    message = shortened(error.message, 2_000).replace("\0", "")
    # Only the error code is stored. A rate limit or a busy server gets `unavailable`, so that it
    # does not look like a refusal of this entry.
    is_rate = "isRate" in error.details
    is_full = not is_rate and any(name in error.details for name in ("quota", "queue", "runId"))
    code = "unavailable" if error.code == "resource_exhausted" and not is_full else error.code
    return Refusal(code, message, seconds, entry.request_id)
