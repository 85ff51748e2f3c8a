"""Runs the jobs of one function in one worker, and caches suspended executions between jobs."""

import asyncio
import logging
from contextvars import Context
from typing import Any
from weakref import WeakKeyDictionary

from ..gen import wire
from ..job_error import job_error
from ..worker.activation import Activation
from ..worker.outcome import Ended, failed
from .context import RunInfo
from .core.history import History, MessagesTooLarge
from .core.replay import Replay
from .execution import Execution
from .open_program import open_program
from .program import ProgramOptions
from .workflow import Workflow

# A suspended execution is cached if it waits for a call, a retry or a message, because it usually
# continues soon. Any other is cached only if its history is long: replaying that history for each
# job would take quadratic time.
_KEPT_S = 10
_KEPT_MAX = 1_000
_KEPT_BYTES_MAX = 64 * 1024 * 1024
_KEPT_STEPS_MIN = 50
#: How many ids a host remembers of the unfinished runs that it has begun.
_BEGUN_MAX = 10_000

_hosts: WeakKeyDictionary[object, dict[str, "_Host"]] = WeakKeyDictionary()


async def activate(
    workflow: Workflow[..., Any], given: dict[str, Any], activation: Activation
) -> dict[str, Any]:
    """Takes the input of a function's job, and returns its result. Raises `Ended` otherwise.

    A stop does not cancel this coroutine. Abandoning the attempt does.
    """
    hosts = _hosts.setdefault(activation.worker, {})
    host = hosts[workflow.name] = hosts.get(workflow.name) or _Host()
    try:
        return await host.activate(workflow, given, activation)
    except MessagesTooLarge as cause:
        if not given.get("isEnding"):
            return {"kind": "mismatch", "value": str(cause)}
        # A stopped run cannot be paused: it would end without its compensations.
        error = job_error("payload_too_large", str(cause))
        raise Ended(wire.Outcome(kind="snoozed", delay_ms=60_000, error=error)) from None


class _Host:
    """The cached executions of one function. It is used only on the worker's loop."""

    def __init__(self) -> None:
        self._begun: set[str] = set()
        #: The cached executions with their expiry times, the oldest first.
        self._kept: dict[object, tuple[Execution, float]] = {}
        self._kept_bytes = 0
        self._sweeper: asyncio.Task[None] | None = None

    async def activate(
        self, workflow: Workflow[..., Any], given: dict[str, Any], activation: Activation
    ) -> dict[str, Any]:
        run_id = activation.run_id
        # Behind a new connection, the database may have been restored to an earlier state.
        key = (run_id, given["epoch"], activation.connection)
        revision = given.get("revision") if activation.info.attempt == 1 else None
        is_original = revision is not None or run_id in self._begun
        self._begun.discard(run_id)
        if given.get("isProbe") and key in self._kept:
            self._take(key).program.loop.drop()
        kept = self._take(key) if key in self._kept else None
        execution = kept or await new_execution(
            workflow, {**given, "revision": revision}, activation, is_original
        )
        execution.activation = activation
        kind = None
        try:
            if given.get("isProbe"):
                end = await execution.probe()
            else:
                is_clean = revision is not None or (
                    activation.info.attempt == 1 and given.get("isClean") is True
                )
                end = await execution.activate(is_kept=bool(kept), is_clean=is_clean)
            kind = end["kind"] if isinstance(end, dict) else "failed"
            ends_clean = execution.keys.is_clean_after(kind)
        finally:
            if kind == "suspended" and _is_worth_keeping(execution.replay):
                self._keep(key, execution)
            else:
                execution.program.loop.drop()
        if len(self._begun) >= _BEGUN_MAX:
            self._begun.clear()
        if is_original and kind != "returned":
            self._begun.add(run_id)
        if not isinstance(end, dict):
            raise failed(end)
        if ends_clean:
            end = {**end, "isClean": True}
        if kind == "mismatch":
            explained = execution.program.lifecycle.explained
            end = {**end, "value": explained(end["value"])}
            if offer := end.get("accept"):
                end["accept"] = {**offer, "text": explained(offer["text"])}
        # The server plans repairs by a run's `rules`. They are left out while the history has no
        # record of `@durable`, which tells the server that the run is not adopted.
        return end if execution.replay.history.is_older else {**end, "rules": "durable"}

    def _take(self, key: object) -> Execution:
        execution, _ = self._kept.pop(key)
        self._kept_bytes -= execution.replay.history.memory_bytes
        return execution

    def _keep(self, key: object, execution: Execution) -> None:
        if key in self._kept:
            self._take(key).program.loop.drop()
        self._kept_bytes += execution.replay.history.memory_bytes
        while self._kept and (len(self._kept) >= _KEPT_MAX or self._kept_bytes > _KEPT_BYTES_MAX):
            self._drop_oldest()
        self._kept[key] = (execution, asyncio.get_running_loop().time() + _KEPT_S)
        if self._sweeper is None or self._sweeper.done():
            self._sweeper = Context().run(asyncio.create_task, self._sweep())

    def _drop_oldest(self) -> None:
        self._take(next(iter(self._kept))).program.loop.drop()

    async def _sweep(self) -> None:
        """Drops the cached executions as they expire.

        It is a task and not a timer, so that the end of the loop cancels it, which drops the rest.
        """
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


async def new_execution(
    workflow: Workflow[..., Any],
    given: dict[str, Any],
    activation: Activation,
    is_original: bool,
    **more: Any,
) -> Execution:
    """Reads the history, unless `revision` in the job's input says that it is empty."""
    history, is_new = History(), given.get("revision") is not None
    history.revision, is_paused, has_more = given.get("revision") or 0, False, not is_new
    history.predates_upgrade = activation.predates_upgrade
    while has_more:
        ack = await activation.checkpoint(history.revision, [], is_idle=True)
        for record in ack.records:
            history.add(record)
        history.revision, has_more, is_paused = ack.revision, ack.has_more, is_paused or ack.is_held
    run, version = RunInfo(activation.run_id, given["generation"]), activation.code_version
    options = ProgramOptions(
        f"{run.id}:{run.generation}",
        lambda step="": history.has_other_code(version, is_original, step),
        given.get("undo"),
        **more,
    )

    def write_log(record: logging.LogRecord) -> None:
        execution.activation.log.handle(record)

    program = open_program(workflow, run, given.get("input"), history, options, write_log)
    if is_new:
        program.replay.cursor.use_new_names()
    execution = Execution(workflow.name, program, activation, is_paused)
    return execution


def _is_worth_keeping(replay: Replay[Any]) -> bool:
    return len(replay.history.steps) >= _KEPT_STEPS_MIN or any(
        step.is_work or step.is_receive for step in replay.open.values()
    )
