"""The job of a durable function: its `Activation`."""

import inspect
import logging
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from ..context import LOG_TARGET, JobInfo
from ..errors import BatonError, LeaseLost
from ..functions.workflow import Workflow
from ..gen import wire
from ..job_error import job_error
from ..json_text import to_json
from ..marks import read_marked
from ..values import has_marker
from .activation import Function
from .attempt import Attempt
from .attempt_values import AttemptValues
from .chunks import Chunks
from .connected_host import ConnectedHost
from .outcome import Ended, failed
from .record_values import RecordValues


async def run_function(
    function: Function, runner: ConnectedHost, attempt: Attempt, values: AttemptValues
) -> bytes:
    # Imported here, so that a worker with only tasks does not load the runtime of functions.
    from ..functions.host import activate

    assert isinstance(function, Workflow)
    job = attempt.job
    given = read_marked(job.input) if job.run_id and job.input else None
    if not isinstance(given, dict) or "epoch" not in given:
        message = f"Only runs of the workflow {function.name} start jobs of this task."
        raise failed(job_error("invalid_input", message))
    await runner.registered.wait()
    LOG_TARGET.set(lambda record: attempt.log.handle(record))
    # The epoch grows with each generation and each repair, so an extra epoch means a repair.
    records = RecordValues(values, job, is_repaired=given["epoch"] >= given["generation"])
    end = await activate(function, given, _Activation(runner, attempt, values, records))
    try:
        return to_json("result", {"kind": end["kind"], **end})
    except BatonError as error:
        raise failed(job_error("invalid_result", error.message)) from None


class _Activation:
    def __init__(
        self, runner: ConnectedHost, attempt: Attempt, values: AttemptValues, records: RecordValues
    ) -> None:
        self.worker = runner
        self.run_id = attempt.job.run_id
        self.connection = runner.connection_count
        self.result_bytes_max = max(runner.limits.payload_bytes_max, runner.limits.value_bytes_max)
        self.code_version = runner.settings.code_versions[attempt.job.task]
        self.predates_upgrade = attempt.job.predates_upgrade
        self.fatal = runner.fatal
        self.around_step = runner.settings.around_step
        self._attempt = attempt
        self._values = values
        self._records = records

    @property
    def info(self) -> JobInfo:
        return self._attempt.info

    @property
    def log(self) -> logging.Logger:
        return self._attempt.log

    @property
    def stop_reason(self) -> Exception | None:
        return self._attempt.stop_reason

    @property
    def is_draining(self) -> bool:
        return self.worker.is_draining

    @property
    def has_lease(self) -> bool:
        return self.worker.has_lease

    @property
    def is_expired(self) -> bool:
        return self._attempt.is_expired

    @property
    def waits_out_outages(self) -> bool:
        return self._attempt.outlasts_lease and self._attempt.is_running()

    @property
    def has_streams(self) -> bool:
        return self._attempt.has_writers or self._attempt.job.has_streams

    def fits(self, timeout_ms: int) -> bool:
        return self.worker.settings.lifetime.fits(timeout_ms)

    def on_stop(self, callback: Callable[[Exception], object]) -> None:
        if self.stop_reason is None:
            self._attempt.listeners.append(callback)
        else:
            callback(self.stop_reason)

    def on_expiry(self, callback: Callable[[], object]) -> None:
        self._attempt.on_expiry = callback

    def open_chunks(self, step: str) -> Chunks:
        return self._attempt.open_chunks(step)

    def wake(self, awaited_ms: int) -> None:
        awaited_ms = min(awaited_ms, 2**31 - 1)
        wake_up = wire.WakeUp(run_id=self.run_id, job_id=self._attempt.id, awaited_ms=awaited_ms)
        self.worker.pipe.send("wake", wake_up.SerializeToString())

    async def call(self, function: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        host, bound = self.worker, partial(function, *args, **kwargs)
        self._attempt.under_way.add(bound)
        try:
            if inspect.iscoroutinefunction(function):
                return await host.awrapped(bound)
            value = await host.threads.run(lambda: host.wrapped(bound))
            return await host.awrapped(lambda: value) if inspect.isawaitable(value) else value
        finally:
            self._attempt.under_way.discard(bound)

    async def checkpoint(
        self,
        revision: int,
        records: Sequence[wire.NewStepRecord],
        *,
        is_idle: bool = False,
        awaits_call: bool = False,
        plan_request: wire.PlanRequest | None = None,
    ) -> wire.CheckpointAck:
        known: dict[bytes, bytes] = {}
        if not all(map(self._records.is_plain, records)):
            with self._attempt.transfer():
                sealed = await self._seal(revision, records)
            pairs = zip(sealed, records, strict=True)
            known = {sent.record.output: own.record.output for sent, own in pairs}
            records = sealed
        may_lend = is_idle and self.worker.settings.lends_slots
        ack = await self._send(revision, records, awaits_call, may_lend, plan_request)
        for record in ack.records:
            if has_marker(output := record.output):
                record.output = known.get(output) or await self._values.open(output)
        # After a stall, the acknowledgement can arrive before the heartbeat that confirms the
        # lease. A step that is recorded as running could not start then, and would be in doubt.
        await self.worker.wait_for_lease()
        return ack

    async def _seal(
        self, revision: int, records: Sequence[wire.NewStepRecord]
    ) -> list[wire.NewStepRecord]:
        sealed, unreadable = [], None
        for new in records:
            try:
                sealed.append(await self._records.seal(new))
            except Ended as error:
                unreadable = error
        if unreadable is None:
            return sealed
        # The job ends here. Save the finished steps first, or they would repeat when the run
        # continues.
        final = [new for new in sealed if new.record.state not in ("waiting", "running")]
        await self._send(revision, final)
        raise unreadable

    async def _send(
        self,
        revision: int,
        records: Sequence[wire.NewStepRecord],
        awaits_call: bool = False,
        is_idle: bool = False,
        plan_request: wire.PlanRequest | None = None,
    ) -> wire.CheckpointAck:
        data = wire.Checkpoint(
            revision=revision,
            records=records,
            awaits_call=awaits_call or None,
            plan_request=plan_request,
        )
        reply = await self.worker.ask(
            "checkpoint", self._attempt.serial, data.SerializeToString(), is_idle
        )
        ack = wire.CheckpointAck.FromString(reply)
        if ack.is_stale:
            raise LeaseLost("this worker no longer runs the function")
        return ack
