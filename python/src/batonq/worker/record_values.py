"""Seals the values in the step records of a checkpoint: encrypts them, and stores large ones."""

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
        """Returns a sealed copy of the record, whose step has failed if a value cannot be sent.

        Raises `Ended` if a value cannot be read.
        """
        new = wire.NewStepRecord()
        new.CopyFrom(given)
        record, request = new.record, new.request

        def seal_request(sealer: Sealer) -> bytes:
            # The server compares the payloads of messages with the same id, so such a payload gets
            # a fingerprint when it is encrypted.
            has_id = record.kind in ("send", "ask") and "id" in json.loads(request)
            sealer = sealer._replace(is_compared=has_id, names_secrets=new.fills_secrets)
            return sealer.seal_members(request)

        for signal in new.returned:
            signal.payload = await self._sealed(signal.payload)
        try:
            # The server must read markers, such as the run's failure, so only `(input)` is sealed.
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
        """Returns a request with the child run's earlier payload, if the input is unchanged.

        A child keeps its steps only if its input is the same, and the server cannot compare sealed
        inputs. None means that the request must be sealed as usual.
        """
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
        # The inputs may differ only in defaults of the child's schema, which the server will add
        # again.
        return escape(request) if not has_opaque(payload) and _is_part(given, earlier) else None


def _exact(text: bytes) -> Any:
    """Parses JSON for an exact comparison: numbers lose no digits, and 1 does not equal true."""

    def number(digits: str) -> tuple[Decimal]:
        return (Decimal(digits),)

    return json.loads(text, parse_int=number, parse_float=number)


def _is_part(part: object, whole: object) -> bool:
    if isinstance(part, dict) and isinstance(whole, dict):
        return all(name in whole and _is_part(part[name], whole[name]) for name in part)
    if isinstance(part, list) and isinstance(whole, list):
        return len(part) <= len(whole) and all(map(_is_part, part, whole, strict=False))
    return part is None or part == whole
