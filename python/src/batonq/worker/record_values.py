"""Seals the records of a checkpoint."""

import json
from decimal import Decimal
from typing import Any

from ..errors import BatonError
from ..gen import wire
from ..job_error import job_error
from ..values import Sealer, escape, has_opaque
from ..values.members import members_of, replace_members
from .attempt_values import AttemptValues, result_error


class RecordValues:
    def __init__(self, values: AttemptValues, job: wire.LeasedJob, is_repaired: bool) -> None:
        self._values = values
        self._job = job
        self._is_repaired = is_repaired

    def is_plain(self, new: wire.NewStepRecord) -> bool:
        is_plain = self._values.is_plain
        return (
            is_plain(new.request)
            and is_plain(new.record.output)
            and all(is_plain(signal.payload) for signal in new.returned)
            and not self._may_continue_child(new.record)
        )

    async def seal(self, given: wire.NewStepRecord) -> wire.NewStepRecord:
        """A value that cannot be sent fails its step. Raises `Ended` if one cannot be read."""
        new = wire.NewStepRecord()
        new.CopyFrom(given)
        record, request = new.record, new.request

        def seal_request(sealer: Sealer) -> bytes:
            # The server compares the payloads of messages with one id.
            has_id = record.kind in ("send", "ask") and "id" in json.loads(request)
            sealer = sealer._replace(is_compared=has_id, names_secrets=new.fills_secrets)
            return sealer.seal_members(request)

        for signal in new.returned:
            signal.payload = await self._sealed(signal.payload)
        try:
            # The server reads markers, such as the failure.
            if record.output and (record.name == "(input)" or not record.name.startswith("(")):
                record.output = await self._sealed(record.output)
            if request:
                repeated = await self._repeated_call(record, request)
                new.request = repeated or await self._values.patiently(seal_request)
        except BatonError as cause:
            new.ClearField("request")
            record.ClearField("output")
            record.state = "failed"
            error = job_error(cause.code, cause.message) if request else result_error(cause)
            record.error.CopyFrom(error)
            if record.kind == "step" and not request:
                record.is_in_doubt = True
        return new

    async def _sealed(self, text: bytes) -> bytes:
        return await self._values.patiently(lambda sealer: sealer.seal(text, "result"))

    def _may_continue_child(self, record: wire.StepRecord) -> bool:
        is_call = record.kind == "workflow" and record.state == "waiting"
        return is_call and (self._is_repaired or record.compensates != "")

    async def _repeated_call(self, record: wire.StepRecord, request: bytes) -> bytes | None:
        """A child keeps its steps only for the same input, which the server may not see."""
        if not self._may_continue_child(record):
            return None
        job, values = self._job, self._values
        question = wire.GetChildInputRequest(
            run_id=job.run_id, job_id=job.job_id, name=record.name, compensates=record.compensates
        )
        answer = await values.patiently(lambda _: values.call("GetChildInput", question))
        payload = wire.ChildInput.FromString(answer).input.encode()
        if not payload:
            return None
        given, earlier = _exact(request).get("input"), _exact(await values.open(payload))
        if given == earlier:
            inputs = [member for member in members_of(request) if member.name == "input"]
            return replace_members(request, inputs, lambda *_: payload)
        # The server has added the defaults of the child's schema, and will again.
        return escape(request) if not has_opaque(payload) and _is_part(given, earlier) else None


def _exact(text: bytes) -> Any:
    """Its numbers keep their digits, and 1 does not equal true."""

    def number(digits: str) -> tuple[Decimal]:
        return (Decimal(digits),)

    return json.loads(text, parse_int=number, parse_float=number)


def _is_part(part: object, whole: object) -> bool:
    if isinstance(part, dict) and isinstance(whole, dict):
        return all(name in whole and _is_part(part[name], whole[name]) for name in part)
    if isinstance(part, list) and isinstance(whole, list):
        return len(part) <= len(whole) and all(map(_is_part, part, whole))
    return part is None or part == whole
