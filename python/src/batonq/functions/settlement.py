"""Ends the future of a step with a result, a failure or a cancellation."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from ..errors import Cancelled
from .failures import LEFTOVER_CODES, StepFailed
from .history import Recorded
from .step import POSTS, Step, Value

if TYPE_CHECKING:
    from .replay import Replay


def settle(replay: Replay, step: Step, recorded: Recorded) -> None:
    """Gives the function what a final record means."""
    state, why = recorded.state, step.cancellation
    # A stopped run passes over added steps.
    is_done = state in ("succeeded", "skipped") or (recorded.is_added and state == "cancelled")
    if is_done and (why is None or (why == "race" and step.loss != "lost")):
        _resolve(replay, step, recorded)
        return
    error = recorded.last.error
    message = error.message if error.code else "It was cancelled."
    failure = StepFailed(step.name, error.code or "cancelled", message, error.stack)
    if error.code and (recorded.kind == "step" or recorded.first.is_keyless):
        # A replay must see the code that the function has seen, also with a worker of schema 0121.
        failure.code = error.code
    if why:
        if recorded.kind == "workflow" and error.code in LEFTOVER_CODES:
            replay.leftover = replay.leftover or failure
        settle_cancelled(replay, step)
    elif step.spec.fallback and error.code == "signal_timed_out":
        step.future.set_result(*step.spec.fallback)
    elif recorded.kind in POSTS:
        # Nothing awaits it, and a loop over messages would never notice.
        replay.end("raised", None, failure)
    else:
        _fail(replay, step, failure)


def _resolve(replay: Replay, step: Step, recorded: Recorded) -> None:
    spec, value = step.spec, None
    try:
        if recorded.state == "succeeded":
            value = spec.result.decode(recorded.last.output)
    except Exception as error:
        if spec.kind == "signal" or replay.is_closed:
            _fail(replay, step, StepFailed(step.name, "invalid_result", str(error)))
        else:
            # The work is done, so the function must not take this for its failure.
            replay.reject(f"The recorded result of {step.name} does not fit its type: {error}")
    else:
        step.future.set_result(spec.wrap(recorded, value) if spec.wrap else value)


def _fail(replay: Replay, step: Step, failure: StepFailed) -> None:
    step.future.set_exception(failure)
    replay.loop.failed.append(step.future)


def settle_cancelled(replay: Replay, step: Step) -> None:
    """Tells the function why a step does not go on."""
    if step.is_abandoned or step.future.done():
        step.future.cancel()
    elif step.cancellation == "replaced":
        replay.replaced.append(step)
    elif step.cancellation == "stop" and replay.stop_reason:
        step.future.set_exception(Cancelled(replay.stop_reason))
    else:
        advice = 'To use a branch afterwards, pass keep=["its key"] to ctx.race.'
        step.future.set_exception(Cancelled(f"Step {step.name} has lost its race. {advice}"))


def make_up(replay: Replay, steps: Iterable[Step], result: object) -> None:
    """For a look-ahead. A value that is already known stays, such as the winner of a race."""
    for step in steps:
        spec = step.spec
        if step.cancellation:
            settle_cancelled(replay, step)
        elif isinstance(spec.work, Value) and spec.work.json:
            step.future.set_result(spec.result.decode(spec.work.json))
        else:
            step.future.set_result(result)
