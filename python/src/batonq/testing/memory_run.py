"""Runs a durable function in memory, with the runtime of workers."""

import asyncio
import json
import math
import re
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import replace
from datetime import datetime
from difflib import get_close_matches
from typing import Any, Generic, Literal, NamedTuple, NoReturn, TypeVar, cast
from uuid import uuid4

from ..duration import Duration
from ..errors import BatonError, milliseconds, refuse, shown
from ..fatal_errors import FatalErrors, read_fatal
from ..functions.core.history import STOP, is_marker
from ..functions.core.step import OUTGOING, Code, Request, Spec
from ..functions.core.undoing import End
from ..functions.host import new_execution
from ..functions.workflow import RunCall, Workflow
from ..gen import wire
from ..job_error import error_of, job_error
from ..json_text import to_json
from ..marks import read_marked
from ..tasks import Task
from ..typed.earlier import results_like
from ..typed.messages import with_classes
from ..typed.restoring import without_marks
from ..worker.activation import Activation
from ..worker.outcome import Ended, failed, is_refusal, outcome_of_error
from .memory_history import MemoryHistory
from .memory_job import MemoryJob
from .step_effects import unresolved_steps

R = TypeVar("R")
Mock = Callable[..., Any]

#: Without a wait between them.
_GENERATIONS_MAX = 2_000
_NONDETERMINISTIC = (
    "The function is not deterministic. Move clocks, random numbers and I/O into steps."
)


class MemoryStep(NamedTuple):
    """`state` is `waiting`, `succeeded`, `failed` or `cancelled`, and `output` plain JSON."""

    name: str
    state: str
    output: Any


class RunError(NamedTuple):
    """Why a run has failed, was cancelled or is paused."""

    code: str
    message: str


class MemoryRun(Generic[R]):
    """A run without a server: `MemoryRun(order.prepare(7), steps={"charge": lambda _: "ok"})`.

    Creating it, and each command, returns when the function has ended or only waits. Both raise
    `invalid_argument` if two replays differ, or if a call has no mock.

    `steps` replace the code of steps by name, and get its arguments. `calls` by a task or workflow
    get its arguments, and by its name the JSON input. `messages` stand for `ctx.send`, `ctx.ask`
    and `ctx.join` by the names of their steps, and get the payload. `fatal` is that of a worker.
    """

    def __init__(
        self,
        call: RunCall[R],
        *,
        steps: Mapping[str, Mock] | None = None,
        calls: Mapping[Any, Mock] | None = None,
        messages: Mapping[str, Mock] | None = None,
        fatal: FatalErrors | None = None,
        now: datetime | None = None,
    ) -> None:
        if not isinstance(call, RunCall):
            refuse(f"MemoryRun needs a prepared run, such as order.prepare(7), got {shown(call)}")
        self.id: str = str(uuid4())
        self.state: Literal["running", "paused", "succeeded", "failed", "cancelled"] = "running"
        self.error: RunError | None = None
        #: The names of its unresolved steps, once it has ended.
        self.unresolved: list[str] = []
        self._workflow: Workflow[..., Any] = call.workflow
        self._deployed = self._workflow
        self._is_pinned = bool(call.workflow.definition().get("pin"))
        #: The input, and at the end the output.
        self._value = call.input
        self._steps, self._messages = steps or {}, messages or {}
        self._calls = {
            getattr(key, "name", key): (key, mock) for key, mock in (calls or {}).items()
        }
        now_ms = round((now.timestamp() if now else time.time()) * 1000)
        self._server = MemoryHistory(now_ms, self._call)
        self._job = MemoryJob(self.id, self._server, read_fatal(fatal))
        self._timeout_ms: float = call.workflow.definition().get("timeoutMs") or math.inf
        self._timeout_at_ms = now_ms + self._timeout_ms
        self._is_original = True
        #: What earlier replays of this code have asked for.
        self._seen: dict[str, object] = {}
        self._fault: str | None = None
        self._settle()

    @property
    def steps(self) -> list[MemoryStep]:
        """Of the current generation, in the order of their first records."""
        return [
            MemoryStep(name, step.state, json.loads(step.last.output or "null"))
            for name, step in self._server.history.steps.items()
            if not is_marker(name)
        ]

    def result(self) -> R:
        """Raises `BatonError` with the run's code unless it has succeeded."""
        if self.state == "succeeded":
            return cast(R, self._workflow.signature.result_of(self._value))
        waits = ", ".join(wait.name for wait in self._server.waits)
        raise BatonError(*self.error or ("running", f"The run still waits for {waits}."))

    def published(self, name: str) -> Any:
        """The value of the latest `ctx.publish` of this name."""
        return json.loads(self._server.published.get(name) or "null")

    def chunks(self, stream: str) -> list[Any]:
        """What its steps have written to a stream."""
        appends = (one for own in self._job.appends.values() for one in own if one.stream == stream)
        return [json.loads(chunk) for one in appends for chunk in one.chunks]

    def signal(self, name: str, payload: object = None) -> None:
        """Sends a signal or a message."""
        self._command(lambda: self._server.signal(name, to_json("payload", with_classes(payload))))

    def ask(self, name: str, payload: object = None) -> Any:
        """Returns the reply. Raises `no_reply` if the function waits or ends without one."""
        arrival = self._command(
            lambda: self._server.signal(name, to_json("payload", with_classes(payload)))
        )
        if arrival not in self._server.replies:
            raise BatonError("no_reply", f"The function has not replied to {name}.")
        return without_marks(read_marked(self._server.replies[arrival]))

    def approve(self, step: str, comment: str = "") -> None:
        """As the approver `test`."""
        self._decide(
            step, "succeeded", output=to_json("comment", {"by": "test", "comment": comment})
        )

    def reject(self, step: str, comment: str = "") -> None:
        """The approval fails with `rejected`."""
        message = f"It was rejected: {comment}" if comment else "It was rejected."
        self._decide(step, "failed", error=job_error("rejected", message))

    def cancel(self) -> None:
        """The function cleans up, and its steps are undone."""
        self._command(lambda: self._server.stop("run_cancelled", "The run was cancelled."))

    def deploy(self, workflow: Workflow[..., Any]) -> None:
        """Goes on with other code. The run is `paused` while that does not fit its history.

        A pinned run keeps its code until it continues as new.
        """
        if not isinstance(workflow, Workflow):
            refuse(f"deploy needs a durable function, got {shown(workflow)}")
        self._deployed = workflow
        if not self._is_pinned:
            self._workflow, self._is_original, self._seen = workflow, False, {}
        self._command(lambda: None)

    def skip_time(self, duration: Duration) -> None:
        """Moves the clock from each sleep or timeout to the next."""
        server = self._server
        until_ms = server.now_ms + milliseconds("duration", duration)
        while self._is_live and server.now_ms < until_ms:
            server.now_ms = int(min(until_ms, server.next_due_ms, self._timeout_at_ms))
            server.end_ready_waits()
            if server.now_ms >= self._timeout_at_ms:
                self._timeout_at_ms = math.inf
                server.stop("run_timed_out", f"The run took longer than {self._timeout_ms} ms.")
            self._settle()

    @property
    def _is_live(self) -> bool:
        return self.state in ("running", "paused")

    def _decide(self, name: str, state: str, **fields: Any) -> None:
        wait = self._server.history.of(name)
        if (wait.kind, wait.state) != ("approval", "waiting"):
            refuse(f"Step {name} is not awaiting approval.")
        self._command(lambda: self._server.end(wait, state, **fields))

    def _command(self, act: Callable[[], Any]) -> Any:
        if not self._is_live:
            refuse(f"The run has already ended as {self.state}.")
        answer = act()
        self._settle()
        return answer

    def _settle(self) -> None:
        if asyncio._get_running_loop() is None:
            return asyncio.run(self._run())
        # The loop of an asynchronous test cannot run inside this call.
        with ThreadPoolExecutor(1) as pool:
            pool.submit(copy_context().run, asyncio.run, self._run()).result()

    async def _run(self) -> None:
        self._job.loop = asyncio.get_running_loop()
        for _ in range(_GENERATIONS_MAX):
            self.state, self.error = "running", None
            await self._replay()
            # Once more, to compare.
            end = await self._replay()
            if not isinstance(end, dict):
                return self._end("failed", end)
            if end["kind"] != "continued":
                return self._take(end)
            self._value, self._seen, self._workflow = end["value"], {}, self._deployed
            self.unresolved += unresolved_steps(self._server.history, is_kept=True)
            self._server.begin_again(end.get("unread", ()))
            self._job.generation += 1
            self._timeout_at_ms = self._server.now_ms + self._timeout_ms
        refuse(f"The function has continued as new {_GENERATIONS_MAX} times without a wait.")

    def _take(self, end: dict[str, Any]) -> None:
        history = self._server.history
        stop = history.of(STOP).last.error
        if end["kind"] == "returned":
            self._value = end["value"]
            self._end("succeeded", None)
        elif end["kind"] == "stopped":
            self._end("cancelled" if stop.code == "run_cancelled" else "failed", stop)
        elif end["kind"] != "mismatch":
            return
        elif self._is_original and not end.get("isSteady"):
            _nondeterministic(end["value"])
        elif stop.code and history.rules != "durable":
            self._end("failed", job_error("history_mismatch", end["value"]))
        else:
            self.state, self.error = "paused", RunError("history_mismatch", end["value"])

    def _end(self, state: Any, error: wire.JobError | None) -> None:
        for wait in self._server.waits:
            self._server.end(wait, "cancelled")
        self.unresolved += unresolved_steps(self._server.history, is_kept=state == "succeeded")
        self.state, self.error = state, RunError(error.code, error.message) if error else None

    async def _replay(self) -> End:
        given = {"input": self._value, "generation": self._job.generation}
        given["revision"] = None if self._server.records else 0
        job, is_original = cast(Activation, self._job), self._is_original
        try:
            execution = await new_execution(
                self._workflow, given, job, is_original, intercept=self._intercept
            )
        except Ended as invalid:
            return invalid.outcome.error
        try:
            end = await execution.activate()
        finally:
            execution.program.loop.drop()
        if isinstance(end, dict) and end["kind"] in ("returned", "continued"):
            self._require_same("its result", end["value"])
        if self._fault:
            refuse(self._fault)
        for record in self._server.records if is_original else ():
            if record.is_added or record.name.startswith("(removed)"):
                _nondeterministic(f"Replays differ in the step {record.name}.")
        return end

    def _intercept(self, given: str, name: str, spec: Spec) -> Spec:
        if isinstance(spec.work, Request) and not is_marker(name):
            self._require_same(f"the step {name}", spec.work.json)
        if not isinstance(spec.work, Code):
            return spec
        given = re.sub(r"~\d+(?=\.\w+$)", "", given)
        given = given.removesuffix(".recover") if given not in self._steps else given
        if given in self._steps:
            return replace(spec, work=spec.work._replace(run=self._steps[given]))
        for close in get_close_matches(given, self._steps, cutoff=0.8):
            # Names that differ at their ends are those of items, as `mail a` and `mail b`.
            is_item = close[-1] != given[-1] or re.search(r"\d", close)
            if abs(len(close) - len(given)) < 2 and not is_item:
                advice = "Correct that name, or mock both."
                self._fault = f"The step {given} has no mock, but {close} has. {advice}"
                return replace(spec, work=Code(int))
        return spec

    def _require_same(self, what: str, value: object) -> None:
        if (earlier := self._seen.setdefault(what, value)) != value:
            difference = f"Replays differ in {what}: {earlier!r:.200}, and then {value!r:.200}."
            self._fault = self._fault or f"{_NONDETERMINISTIC} {difference}"

    async def _call(self, record: wire.StepRecord, given: Any) -> dict[str, Any]:
        kind, is_message = record.kind, record.kind in OUTGOING
        name = re.sub(r"~\d+$", "", record.name) if is_message else record.target
        target, mock = (
            (name, self._messages.get(name)) if is_message else self._calls.get(name, (name, None))
        )
        if mock is None and kind != "send":
            option = "messages" if is_message else "calls"
            refuse(
                f'The function calls {name}, which has no mock. Pass {option}={{"{name}": ...}}.'
            )
        try:
            if isinstance(target, Task | Workflow):
                args, kwargs = target.signature.arguments_of(to_json("input", given))
            else:
                args, kwargs = [given], {}
            result = await self._job.call(lambda: mock and mock(*args, **kwargs))
            result = {"runId": str(uuid4())} if kind == "send" else result
            return {"state": "succeeded", "output": self._output_of(target, result)}
        except Exception as error:
            outcome = outcome_of_error(error, (*getattr(target, "_fatal", ()), *self._job.fatal))
            # A child run accounts for its own steps.
            is_in_doubt = kind == "task" and not is_refusal(outcome)
            failure = outcome.error if outcome.HasField("error") else error_of(error)
            return {"state": "failed", "error": failure, "is_in_doubt": is_in_doubt}

    def _output_of(self, target: object, result: object) -> bytes | None:
        if result is None:
            return None
        try:
            if not isinstance(target, Task | Workflow):
                return to_json("result", with_classes(result))
            shape = target.signature.result
            return shape.encode_result(
                result,
                is_exact=bool(shape.nodes()) or results_like() != "0.2",
                keeps_subclasses=self._workflow._rules == "durable",
            )
        except BatonError as error:
            raise failed(job_error("invalid_result", error.message)) from None


def _nondeterministic(difference: str) -> NoReturn:
    refuse(f"{_NONDETERMINISTIC} {difference}")
