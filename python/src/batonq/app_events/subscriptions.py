"""The subscriptions of one worker: their messages, and the errors that name a declaration."""

from collections.abc import Collection, Mapping
from typing import Any, Protocol

from ..errors import BatonError
from ..gen import wire
from ..json_text import to_json
from ..options import with_unique_scope
from ..values import escape
from .declaration import Declaration


class Subscriber(Protocol):
    @property
    def _events(self) -> Declaration: ...

    def definition(self) -> dict[str, Any]: ...


class Subscriptions:
    """The subscriptions of a worker. Raises `invalid_argument` for an `input` that cannot fit."""

    def __init__(self, found: Collection[Subscriber]) -> None:
        declarations = [one._events for one in found]
        self._declared = [one for one in declarations if one.starts or one.of_runs]
        self._owners = [one for one in declarations for _ in one.starts]
        self.specs = [_spec(one, start) for one in found for start in one._events.starts]

    def refusal_of_starts(self, error: BatonError) -> BatonError:
        index = error.details.get("index")
        if isinstance(index, int) and 0 <= index < len(self._owners):
            problem = f'on "{self.specs[index].event}": {error}'
            return self._owners[index].refusal(error.code, problem, "on")
        problem = f"the server refused all subscriptions of its worker: {error}"
        return self._owners[0].refusal(error.code, problem)

    def refusal_of_workflow(self, name: str, error: BatonError) -> BatonError | None:
        """Restates the server's error for the workflow. None if it has no subscriptions."""
        problem = error.message.replace("runKey", "run_key")
        problem = problem.replace("cancelOn", "cancel_on").replace("signalOn", "signal_on")
        first, *_ = error.details.get("problems") or [{}]
        option = first.get("field", "").partition("[")[0]
        example = {"cancelOn": "cancel_on", "signalOn": "signal_on"}.get(option)
        own = (one for one in self._declared if one.kind == "workflow" and one.name == name)
        return next((one.refusal(error.code, problem, example) for one in own), None)


def _spec(subscriber: Subscriber, start: Mapping[str, Any]) -> wire.AppSubscriptionSpec:
    target, input = subscriber._events, start.get("input")
    if isinstance(input, dict):
        _check_arguments(subscriber, start["event"], input)
    task, workflow = (target.name, None) if target.kind == "task" else (None, target.name)
    options = {name: start[name] for name in start if name not in ("event", "filter", "input")}
    text = to_json("options", with_unique_scope(options) if task else options)
    with_options = wire.AppSubscriptionTarget(task=task, workflow=workflow, options=text)
    return wire.AppSubscriptionSpec(
        event=start["event"],
        task=None if options else task,
        workflow=None if options else workflow,
        target=with_options if options else None,
        filter=start.get("filter"),
        input=None if input is None else escape(to_json("input", input)),
    )


def _check_arguments(subscriber: Subscriber, event: str, names: Collection[str]) -> None:
    """Refuses an input that does not fit the function: every delivery would be quarantined."""
    schema = subscriber.definition().get("inputSchema", {})
    faults = [f'lacks "{name}"' for name in schema.get("required", ()) if name not in names]
    if schema.get("additionalProperties") is False:
        known = schema.get("properties", ())
        faults += [f'has the unknown argument "{name}"' for name in names if name not in known]
    if faults:
        problem = f'the input for "{event}" {" and ".join(faults)}'
        raise subscriber._events.refusal("invalid_argument", problem, "on")
