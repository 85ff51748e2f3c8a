"""Retries of runs, and the decisions that they can need. See docs/troubleshooting.md#retry."""

from collections.abc import Sequence
from typing import Any, Literal, NamedTuple, get_args

from ..errors import refuse, shown
from ..json_text import to_json
from .api import Api, Payload, body_of
from .http.transport import Request
from .remote import Remote
from .views import view_of

Answer = Literal["happened", "never_happened", "reversed", "again", "keep", "not_happened"]


class Decision(NamedTuple):
    """What an operator has found out about a step that a retry asks about."""

    step: str
    """The step's name as the plan shows it, or a prefix followed by `*`."""
    answer: Answer
    result: Any = ...
    """The JSON value that a step in doubt returns, if it has happened."""


class PlannedStep(NamedTuple):
    """What a retry does with a step. The action `decide` needs a `Decision`."""

    step: str
    action: Literal["run", "compensate", "redeliver", "decide", "keep"]
    idempotency_key: str | None
    is_new_key: bool
    danger: str | None
    has_succeeded: bool | None


class RepairQuestion(NamedTuple):
    """A step of the run or of a child run that may have had an effect.

    If `is_required` and there is no `answer`, the retry needs a `Decision` for it.
    """

    step: str
    danger: str
    has_succeeded: bool
    is_discarded: bool
    is_required: bool
    idempotency_key: str | None
    answers: list[str]
    """The answers that the repair accepts for this step."""
    answer: str | None
    result: Literal["optional", "required"] | None
    """Whether the answer `happened` comes with a result."""


class RetryPlan(NamedTuple):
    """The dry run of a retry or a redrive. It lists the first 1,000 steps."""

    steps: list[PlannedStep]
    step_count: int
    is_known: bool
    warnings: list[str]
    repair_count: int
    """Pass it to `retry` or `redrive`, which then fail if the run was repaired since this plan."""
    questions: list[RepairQuestion]
    question_count: int
    questions_id: str
    """Pass it to `retry`, which then fails if the questions have changed since this plan."""
    summary: str
    """One sentence on what runs with the given decisions."""


async def retry(
    run: Remote,
    decisions: Sequence[Decision] | None,
    repair_count: int | None,
    questions_id: str | None,
) -> None:
    await run.locate()
    fields = _check_fields(repair_count)
    if questions_id is not None:
        fields["questionsId"] = questions_id
    body = body_of(fields, decisions=await _json_of(run.api, decisions))
    # If the run had failed again by then, a repeated request would retry it a second time.
    await run.api.call(Request("POST", f"{run.path}/retry", body, is_repeatable=False))


async def plan_retry(run: Remote, decisions: Sequence[Decision] | None) -> RetryPlan:
    await run.locate()
    body = body_of({"kind": "retry"}, decisions=await _json_of(run.api, decisions))
    return view_of(RetryPlan, await run.api.call(Request("POST", f"{run.path}/repair-plan", body)))


async def redrive(job: Remote, repair_count: int | None) -> None:
    await job.locate()
    body = body_of(_check_fields(repair_count))
    # If the job had died again by then, a repeated request would run it a second time.
    await job.api.call(Request("POST", f"{job.path}/redrive", body, is_repeatable=False))


async def plan_redrive(job: Remote) -> RetryPlan:
    await job.locate()
    return view_of(RetryPlan, await job.api.get(f"{job.path}/redrive-plan"))


def _check_fields(repair_count: object) -> dict[str, Any]:
    if repair_count is None:
        return {}
    if type(repair_count) is not int or repair_count < 0:
        refuse(f"repair_count must be the repair_count of a plan, got {shown(repair_count)}")
    return {"repairCount": repair_count}


async def _json_of(api: Api, decisions: Sequence[Decision] | None) -> bytes:
    return b"[%b]" % b",".join([await _item(api, one) for one in decisions or ()])


async def _item(api: Api, decision: object) -> bytes:
    if not isinstance(decision, Decision) or decision.answer not in get_args(Answer):
        answers = ", ".join(get_args(Answer))
        refuse(f"a decision must be a Decision with one of {answers}, got {shown(decision)}")
    fields = {"step": decision.step, "answer": decision.answer}
    if decision.result is ...:
        return body_of(fields)
    [sealed] = await api.seal(Payload("result", to_json("result", decision.result)))
    return body_of(fields, result=sealed)
