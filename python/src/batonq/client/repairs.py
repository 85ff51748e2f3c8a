"""Retries of runs, and the decisions that they can need. See docs/troubleshooting.md#retry."""

from collections.abc import Sequence
from typing import Any, Literal, NamedTuple, get_args

from ..defaults import checked_under, defaults_of
from ..errors import BatonError, refuse, shown
from ..json_text import to_json
from .api import Api, Payload, body_of
from .http.transport import Request
from .remote import Remote
from .views import view_of

Answer = Literal["happened", "not_happened", "again"]


class Decision(NamedTuple):
    """What an operator has found out about a step that a retry asks about."""

    step: str
    """As the plan names it, or a prefix and `*`."""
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


class RetryPlan(NamedTuple):
    """The dry run of a retry or a redrive. It lists the first 1,000 steps."""

    steps: list[PlannedStep]
    step_count: int
    is_known: bool
    warnings: list[str]
    repair_count: int
    """Pass it to the repair, which is then refused if the run has accepted another one since."""


async def retry(
    run: Remote, decisions: Sequence[Decision] | None, repair_count: int | None
) -> None:
    await run.locate()
    count, members = _count_fields(repair_count), await _members(run.api, decisions)

    async def send(fields: dict[str, Any]) -> None:
        # If the run had failed again by then, a repeated request would retry it a second time.
        body = body_of(count | fields, **members)
        await run.api.call(Request("POST", f"{run.path}/retry", body, is_repeatable=False))

    questions = _question_fields(run.api, decisions)
    try:
        await send(questions)
    except BatonError as error:
        # A server of 0.4 refuses the field as unknown. The list of decisions still gets all the
        # questions that such a server has.
        if error.code != "invalid_argument" or not questions:
            raise
        await send({})


async def plan_retry(run: Remote, decisions: Sequence[Decision] | None) -> RetryPlan:
    await run.locate()
    fields = {"kind": "retry"} | _question_fields(run.api, decisions)
    body = body_of(fields, **await _members(run.api, decisions))
    return view_of(RetryPlan, await run.api.call(Request("POST", f"{run.path}/repair-plan", body)))


async def redrive(job: Remote, repair_count: int | None) -> None:
    await job.locate()

    async def send(fields: dict[str, Any]) -> None:
        # If the job had died again by then, a repeated request would run it a second time.
        body = body_of(fields)
        await job.api.call(Request("POST", f"{job.path}/redrive", body, is_repeatable=False))

    checks = _count_fields(repair_count) | _question_fields(job.api)
    try:
        await send(checks)
    except BatonError as error:
        # A server of 0.4 refuses the checks as unknown fields. A job without a run needs none.
        if error.code != "invalid_argument" or not checks:
            raise
        if (await job.api.call(Request("GET", job.path))).get("runId") is not None:
            raise
        await send({})


async def plan_redrive(job: Remote) -> RetryPlan:
    await job.locate()
    query = "?requireDecisions=true" if defaults_of(job.api.settings).asks_before_retry else ""
    return view_of(RetryPlan, await job.api.call(Request("GET", f"{job.path}/redrive-plan{query}")))


def _question_fields(api: Api, decisions: Sequence[Decision] | None = None) -> dict[str, Any]:
    """A list of decisions asks for every question, because no released client could send one."""
    wants_all = decisions is not None or defaults_of(api.settings).asks_before_retry
    return {"requireDecisions": True} if wants_all else {}


def _count_fields(repair_count: object) -> dict[str, Any]:
    if repair_count is None:
        return {}
    if type(repair_count) is not int or repair_count < 0:
        refuse(f"repair_count must be the repair_count of a plan, got {shown(repair_count)}")
    return {"repairCount": repair_count}


async def _members(api: Api, decisions: Sequence[Decision] | None) -> dict[str, bytes]:
    """Even an empty list tells the server that this caller can answer its questions."""
    if decisions is None and not defaults_of(api.settings).asks_before_retry:
        return {}
    items = [await _item(api, one) for one in decisions or ()]
    return {"decisions": b"[%b]" % b",".join(items)}


async def _item(api: Api, decision: object) -> bytes:
    if not isinstance(decision, Decision) or decision.answer not in get_args(Answer):
        answers = ", ".join(get_args(Answer))
        refuse(f"a decision must be a Decision with one of {answers}, got {shown(decision)}")
    fields = {"step": decision.step, "answer": decision.answer}
    if decision.result is ...:
        return body_of(fields)
    with checked_under(api.settings):
        text = to_json("result", decision.result)
    [sealed] = await api.seal(Payload("result", text))
    return body_of(fields, result=sealed)
