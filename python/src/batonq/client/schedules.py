"""The operations on schedules that a program makes while it runs."""

from collections.abc import Mapping
from typing import Any

from ..definitions import TaskDefinition, WorkflowDefinition
from ..errors import BatonError
from ..json_text import tagged_json, to_json
from ..marks import read_marked
from ..schedule import read_schedule
from ..secret_text import with_escapes
from ..values import escape
from .api import Api, segment
from .http.transport import Request
from .submissions import workflow_name
from .views import Schedule, view_of

type Target = TaskDefinition[Any] | WorkflowDefinition[Any] | str


async def put(api: Api, name: str, target: Target, options: Mapping[str, Any]) -> Schedule:
    if isinstance(target, str):
        schedule = read_schedule(target, options)
    else:
        if isinstance(target, TaskDefinition):
            task = target.name
        else:
            task = f"workflow:{workflow_name(target)}"
        schedule = read_schedule(
            task, target.signature.with_marked_input({**target.options, **options})
        )
    text = tagged_json("input", schedule["job"]["input"])
    schedule["job"]["input"] = read_marked(with_escapes(text))
    headers = "baton-require-valid-input: true\r\n"
    request = Request("PUT", _path(name), escape(to_json("input", schedule)), headers=headers)
    return view_of(Schedule, await api.call(request))


async def get(api: Api, name: str) -> Schedule:
    return view_of(Schedule, await api.get(_path(name)))


async def delete(api: Api, name: str) -> None:
    try:
        await api.call(Request("DELETE", _path(name)))
    except BatonError as error:
        # An earlier try whose response was lost may already have deleted the schedule.
        if error.code != "schedule_not_found" or not error.details.get("mayHaveHappened"):
            raise


def _path(name: str) -> str:
    return f"/schedules/{segment('name', name)}"
