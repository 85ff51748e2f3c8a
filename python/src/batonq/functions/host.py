"""Takes the jobs of one function in one worker, and keeps what is worth keeping between them."""

import asyncio
import logging
import zlib
from contextvars import Context
from typing import Any

from ..context import LOG_TARGET
from ..errors import BatonError, Fatal
from ..json_text import to_json
from ..worker.activation import Activation
from ..worker.outcome import failed
from .context import RunInfo, WorkflowContext
from .course import Course
from .execution import Execution
from .late_results import LateResults
from .replay import Body, Replay
from .workflow import Workflow

# A function that waits for a call, a retry or a message usually goes on soon. Any other is kept
# only if its history is long, since a loop would otherwise take quadratic time.
_KEPT_S = 10
_KEPT_MAX = 1_000
_KEPT_BYTES_MAX = 64 * 1024 * 1024
_KEPT_STEPS_MIN = 50
#: Unfinished runs of which it remembers that it has begun them.
_BEGUN_MAX = 10_000


class Host:
    """All of it runs on the worker's loop."""

    def __init__(self, workflow: Workflow[..., Any]) -> None:
        self._workflow = workflow
        self._late = LateResults()
        self._begun: set[str] = set()
        #: With their expiry, the oldest first.
        self._kept: dict[object, tuple[Execution, float]] = {}
        self._kept_bytes = 0
        self._sweeper: asyncio.Task[None] | None = None

    async def activate(self, told: dict[str, Any], activation: Activation) -> dict[str, Any]:
        """Runs one job, whose input is `told`."""
        run_id = activation.run_id
        # Behind a new connection, the database may have been restored to an earlier state.
        key = (run_id, told["epoch"], activation.connection)
        revision = told.get("revision") if activation.info.attempt == 1 else None
        is_original = revision is not None or run_id in self._begun
        self._begun.discard(run_id)
        execution = self._take(key) if key in self._kept else None
        execution = execution or self._begin(told, activation, is_original)
        execution.activation = activation
        kind = None
        try:
            end = await (execution.probe() if told.get("isProbe") else execution.activate(revision))
            kind = end["kind"] if isinstance(end, dict) else "failed"
        finally:
            if kind == "suspended" and _is_worth_keeping(execution.replay):
                self._keep(key, execution)
            else:
                execution.replay.loop.drop()
        if len(self._begun) >= _BEGUN_MAX:
            self._begun.clear()
        if is_original and kind != "returned":
            self._begun.add(run_id)
        if not isinstance(end, dict):
            raise failed(end)
        return end

    def _begin(self, told: dict[str, Any], activation: Activation, is_original: bool) -> Execution:
        workflow, signature = self._workflow, self._workflow.signature
        info = RunInfo(activation.run_id, told["generation"])
        text = to_json("input", told.get("input"))

        async def run(replay: Replay) -> bytes:
            def write_log(record: logging.LogRecord) -> None:
                if not replay.is_replaying:
                    execution.activation.log.handle(record)

            LOG_TARGET.set(write_log)
            try:
                args, kwargs = signature.arguments_of(text)
            except BatonError as error:
                if replay.trail.first_missed():
                    replay.reject(f"The code no longer accepts the input of the run: {error}")
                raise
            ctx = WorkflowContext(replay, info, signature, write_log)
            value = await workflow.function(ctx, *args, **kwargs)
            try:
                return b"" if replay.has_made_up_results else signature.result.dump("result", value)
            except BatonError as error:
                raise Fatal(error.message, code="invalid_result") from None

        seed = zlib.crc32(info.id.encode())
        body = Body(run, seed, workflow.is_strict, workflow.renamed, workflow.removed)
        prefix = f"{info.id}:{info.generation}"
        course = Course(
            body,
            prefix,
            self._late,
            is_original=is_original,
            code_version=activation.code_version,
            undo=told.get("undo"),
        )
        course.replay.history.memory_bytes += len(text)
        execution = Execution(course, activation)
        return execution

    def _take(self, key: object) -> Execution:
        execution, _ = self._kept.pop(key)
        self._kept_bytes -= execution.replay.history.memory_bytes
        return execution

    def _keep(self, key: object, execution: Execution) -> None:
        if key in self._kept:
            self._take(key).replay.loop.drop()
        self._kept_bytes += execution.replay.history.memory_bytes
        while self._kept and (len(self._kept) >= _KEPT_MAX or self._kept_bytes > _KEPT_BYTES_MAX):
            self._drop_oldest()
        self._kept[key] = (execution, asyncio.get_running_loop().time() + _KEPT_S)
        if self._sweeper is None or self._sweeper.done():
            self._sweeper = Context().run(asyncio.create_task, self._sweep())

    def _drop_oldest(self) -> None:
        self._take(next(iter(self._kept))).replay.loop.drop()

    async def _sweep(self) -> None:
        """A task, not a timer: the end of the loop cancels it, and so unwinds what is kept."""
        try:
            while self._kept:
                left_s = next(iter(self._kept.values()))[1] - asyncio.get_running_loop().time()
                if left_s > 0:
                    await asyncio.sleep(left_s)
                else:
                    self._drop_oldest()
        finally:
            while self._kept:
                self._drop_oldest()


def _is_worth_keeping(replay: Replay) -> bool:
    return len(replay.history.steps) >= _KEPT_STEPS_MIN or any(
        step.is_work or step.is_receive for step in replay.open.values()
    )
