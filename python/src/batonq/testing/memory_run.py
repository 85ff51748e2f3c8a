"""Runs a durable function in memory for tests, with the same runtime that workers use.

`MemoryHistory` plays the server, and `MemoryJob` the function's job. The clock moves only in
`skip_time`. After each command, the function is replayed from its start twice. A function that
depends on a clock or on random numbers outside of its steps then fails its test, instead of pausing
a run in production.
"""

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
from typing import Any, Literal, NamedTuple, NoReturn, cast
from uuid import uuid4

from ..duration import Duration
from ..errors import BatonError, milliseconds, refuse, shown
from ..fatal_errors import FatalErrors, read_fatal
from ..functions.core.history import FAILURE, STOP, is_marker
from ..functions.core.step import OUTGOING, Code, Request, Spec
from ..functions.core.undoing import End
from ..functions.host import new_execution
from ..functions.workflow import RunCall, Workflow
from ..gen import wire
from ..job_error import error_of, job_error
from ..json_text import to_json
from ..marks import read_marked
from ..tasks import Task
from ..typed.messages import with_classes
from ..typed.restoring import without_marks
from ..worker.activation import Activation
from ..worker.outcome import Ended, failed, is_refusal, outcome_of_error
from .memory_history import MemoryHistory
from .memory_job import MemoryJob
from .step_effects import unresolved_steps

Mock = Callable[..., Any]

#: How often a function may continue as new without waiting. An endless loop would hang the test.
_GENERATIONS_MAX = 2_000
_NONDETERMINISTIC = (
    "The function is not deterministic. Move clocks, random numbers and I/O into steps."
)


class MemoryStep(NamedTuple):
    """A step of the run.

    `state` is `waiting`, `succeeded`, `failed` or `cancelled`, and `output` is plain JSON.
    """

    name: str
    state: str
    output: Any


class RunError(NamedTuple):
    """Why a run has failed, was cancelled or is paused."""

    code: str
    message: str


class MemoryRun[R]:
    """A run without a server: `MemoryRun(order.prepare(7), steps={"charge": lambda _: "ok"})`.

    The constructor and each command return when the function has ended or only waits. They raise
    `invalid_argument` if two replays differ, or if a call has no mock.

    - `steps` maps the name of a step to a mock that replaces its code, and gets the same arguments.
      A step without a mock runs its real code.
    - `calls` maps a task or workflow to a mock that gets its arguments. If the key is only its
      name, the mock gets the JSON input.
    - `messages` maps the name of a `ctx.send`, `ctx.ask` or `ctx.join` step to a mock that gets the
      payload.
    - `fatal` declares fatal errors, as the option of a worker does.
    - `now` is the time at which the run starts.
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
        #: The code that runs the function.
        self._workflow: Workflow[..., Any] = call.workflow
        #: The code of the latest `deploy`. A pinned run gets it only in its next generation.
        self._deployed = self._workflow
        self._is_pinned = bool(call.workflow.definition().get("pin"))
        #: The input of the current generation. Once the run has succeeded, its output.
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
        #: No `deploy` has replaced the code, so a mismatch means that it is not deterministic.
        self._is_original = True
        #: The requests and the result of earlier replays of this code, for `_require_same`.
        self._seen: dict[str, object] = {}
        #: A mistake in the test or the function, found during a replay. It is raised afterwards,
        #: because the function could catch an error that is raised inside it.
        self._fault: str | None = None
        self._settle()

    @property
    def steps(self) -> list[MemoryStep]:
        """The steps of the current generation, in the order of their first records."""
        return [
            MemoryStep(name, step.state, json.loads(step.last.output or "null"))
            for name, step in self._server.history.steps.items()
            if not is_marker(name)
        ]

    def result(self) -> R:
        """The run's output. Raises `BatonError` with the run's code unless it has succeeded."""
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
        """Approves a waiting approval, as the approver `test`."""
        self._decide(
            step, "succeeded", output=to_json("comment", {"by": "test", "comment": comment})
        )

    def reject(self, step: str, comment: str = "") -> None:
        """Rejects a waiting approval, so that its step fails with the code `rejected`."""
        message = f"It was rejected: {comment}" if comment else "It was rejected."
        self._decide(step, "failed", error=job_error("rejected", message))

    def cancel(self) -> None:
        """Cancels the run. The function cleans up, and its steps are undone."""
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
        """Advances the clock.

        It stops at each sleep or timeout on the way and lets the function react, so that a wait
        which begins during the skipped time can also end in it.
        """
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
        """Changes the history by calling `act`, and then lets the function react."""
        if not self._is_live:
            refuse(f"The run has already ended as {self.state}.")
        answer = act()
        self._settle()
        return answer

    def _settle(self) -> None:
        """Runs the function until it has ended or only waits."""
        if asyncio._get_running_loop() is None:
            return asyncio.run(self._run())
        # In an asynchronous test, this thread already runs an event loop, and `asyncio.run` would
        # refuse to start another. So the function runs in a thread of its own.
        with ThreadPoolExecutor(1) as pool:
            pool.submit(copy_context().run, asyncio.run, self._run()).result()

    async def _run(self) -> None:
        self._job.loop = asyncio.get_running_loop()
        for _ in range(_GENERATIONS_MAX):
            self.state, self.error = "running", None
            await self._replay()
            # The first replay runs the new steps. The second finds them in the history, and shows
            # whether the code makes the same steps, requests and result again.
            end = await self._replay()
            if not isinstance(end, dict):
                return self._end("failed", end)
            if end["kind"] != "continued":
                return self._take(end)
            # The function continues as new. Its history is discarded, so the steps that it leaves
            # unresolved are noted first.
            self._value, self._seen, self._workflow = end["value"], {}, self._deployed
            self.unresolved += unresolved_steps(self._server.history, is_kept=True)
            self._server.begin_again(end.get("unread", ()))
            self._job.generation += 1
            self._timeout_at_ms = self._server.now_ms + self._timeout_ms
        refuse(f"The function has continued as new {_GENERATIONS_MAX} times without a wait.")

    def _take(self, end: dict[str, Any]) -> None:
        """Sets the run's state from the result of the function's job, as a server does."""
        history = self._server.history
        stop = history.of(STOP).last.error
        if end["kind"] == "returned":
            self._value = end["value"]
            self._end("succeeded", None)
        elif end["kind"] == "stopped":
            self._end("cancelled" if stop.code == "run_cancelled" else "failed", stop)
        # The function only waits, so the run stays `running`.
        elif end["kind"] != "mismatch":
            return
        # Unchanged code that departs from its own history is not deterministic. `isSteady` marks
        # the exception: an error of the code at which a real run would pause too.
        elif self._is_original and not end.get("isSteady"):
            _nondeterministic(end["value"])
        else:
            self.state, self.error = "paused", RunError("history_mismatch", end["value"])

    def _end(self, state: Any, error: wire.JobError | None) -> None:
        for wait in self._server.waits:
            self._server.end(wait, "cancelled")
        self.unresolved += unresolved_steps(self._server.history, is_kept=state == "succeeded")
        summary = json.loads(self._server.history.of(FAILURE).last.output or b"{}")
        self.unresolved += summary.get("notRun", ())
        self.state, self.error = state, RunError(error.code, error.message) if error else None

    async def _replay(self) -> End:
        """Runs the code from its start against the history, as a worker without a cache does."""
        given = {"input": self._value, "generation": self._job.generation}
        # A revision in the job's input says that the history is empty, and need not be read.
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
        return end

    def _intercept(self, given: str, name: str, spec: Spec) -> Spec:
        """Sees each new step: compares its request with earlier replays, or applies its mock.

        `given` is the step's name in the code, and `name` is its name in the history.
        """
        if isinstance(spec.work, Request) and not is_marker(name):
            self._require_same(f"the step {name}", spec.work.json)
        if not isinstance(spec.work, Code):
            return spec
        # `pay~2.compensate` uses the mock of `pay.compensate`. A recovery repeats its step, so
        # `pay.recover` uses the mock of `pay` unless it has its own.
        given = re.sub(r"~\d+(?=\.\w+$)", "", given)
        given = given.removesuffix(".recover") if given not in self._steps else given
        if given in self._steps:
            return replace(spec, work=spec.work._replace(run=self._steps[given]))
        # A mock with a misspelled name would let the real code run, and perhaps charge a real card.
        # So a step whose name is nearly that of a mock fails the test instead.
        for close in get_close_matches(given, self._steps, cutoff=0.8):
            # Similar names are no typo if they end differently, or if the mock's name has a digit.
            # They are probably those of items, such as `mail a` and `mail b`.
            is_item = close[-1] != given[-1] or re.search(r"\d", close)
            if abs(len(close) - len(given)) < 2 and not is_item:
                advice = "Correct that name, or mock both."
                self._fault = f"The step {given} has no mock, but {close} has. {advice}"
                # `int` is harmless code in place of the real one, until `_replay` raises the fault.
                return replace(spec, work=Code(int))
        return spec

    def _require_same(self, what: str, value: object) -> None:
        """Notes a fault if an earlier replay had another value for `what`."""
        if (earlier := self._seen.setdefault(what, value)) != value:
            difference = f"Replays differ in {what}: {earlier!r:.200}, and then {value!r:.200}."
            self._fault = self._fault or f"{_NONDETERMINISTIC} {difference}"

    async def _call(self, record: wire.StepRecord, given: Any) -> dict[str, Any]:
        """Answers a call or a message with its mock. Returns the fields of its final record."""
        kind, is_message = record.kind, record.kind in OUTGOING
        name = re.sub(r"~\d+$", "", record.name) if is_message else record.target
        target, mock = (
            (name, self._messages.get(name)) if is_message else self._calls.get(name, (name, None))
        )
        # A `send` needs no mock, because no answer comes back from the other run.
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
            # A task may have had its effect unless it has stated the opposite, as with a fatal
            # error. A child run is never in doubt, because it accounts for its own steps.
            is_in_doubt = kind == "task" and not is_refusal(outcome)
            failure = outcome.error if outcome.HasField("error") else error_of(error)
            return {"state": "failed", "error": failure, "is_in_doubt": is_in_doubt}

    def _output_of(self, target: object, result: object) -> bytes | None:
        """Encodes a mock's result as the real task or workflow would."""
        if result is None:
            return None
        try:
            if not isinstance(target, Task | Workflow):
                return to_json("result", with_classes(result))
            shape = target.signature.result
            return shape.encode_result(result, is_exact=True)
        except BatonError as error:
            raise failed(job_error("invalid_result", error.message)) from None


def _nondeterministic(difference: str) -> NoReturn:
    refuse(f"{_NONDETERMINISTIC} {difference}")
