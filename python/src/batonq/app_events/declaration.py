"""The options `on`, `cancel_on` and `signal_on`. The server checks their expressions."""

import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, Required, TypedDict

from ..discovery import source_of
from ..errors import BatonError, refuse, shown
from ..gen.options import JobOptions, RunOptions
from ..json_text import to_json
from ..marks import MARK
from ..options import read_options


# The `on_conflict` of runs has more choices than that of jobs, and replaces it.
class StartOptions(JobOptions, RunOptions, total=False):  # type: ignore[misc]
    """Options of the job or run that an event starts. Keys, tags and `run_at` can be templates."""

    apply_when_full: bool
    """Only for a task. If true, a full limit treats the event's job as its `when_full` says, and so
    may drop it. If false, the job waits. Default: false, unless 0.4 has stored the subscription.
    """


class On(StartOptions, total=False):
    """An app event that starts a job or run."""

    event: Required[str]
    filter: str
    """A condition such as `payload.total > 0`."""
    input: Any
    """A template of the arguments, such as `{"to": "${payload.email}"}`. Default: the payload."""


class CancelOn(TypedDict, total=False):
    """An app event that cancels the runs whose `run_key` equals its `key`."""

    event: Required[str]
    key: Required[str]
    """A template such as `${payload.order_id}`."""
    run_key: Required[str]
    """A template such as `${input.id}`."""
    filter: str


class SignalOn(CancelOn, total=False):
    """An app event whose payload is sent as a signal to the runs whose `run_key` equals `key`."""

    signal: Required[str]


Starts = str | On | Sequence[str | On]

_KEYS = '"key": "${payload.order_id}", "run_key": "${input.id}"'
_EXAMPLES = {
    "on": '{"event": "order.placed", "filter": "payload.id > 0", "input": {"id": "${payload.id}"}}',
    "cancel_on": f'{{"event": "order.cancelled", {_KEYS}}}',
    "signal_on": f'{{"event": "order.paid", {_KEYS}, "signal": "paid"}}',
}


def without_events(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options without `on`, `cancel_on` and `signal_on`."""
    return {name: value for name, value in options.items() if name not in _EXAMPLES}


class Declaration:
    """The subscriptions of one task or function, as JSON. Raises `invalid_argument`."""

    def __init__(
        self,
        kind: Literal["task", "workflow"],
        name: str,
        function: Callable[..., Any],
        options: Mapping[str, Any],
    ) -> None:
        self.kind = kind
        self.name = name
        self._function = function
        self.starts = self._read("on", On, options)
        self.queues: set[str] = {one["queue"] for one in self.starts if "queue" in one}
        of_runs = {
            "cancelOn": self._read("cancel_on", CancelOn, options),
            "signalOn": self._read("signal_on", SignalOn, options),
        }
        #: Fields of the workflow's definition.
        self.of_runs = {field: entries for field, entries in of_runs.items() if entries}

    def input_schema(self, schema: dict[str, Any]) -> dict[str, Any]:
        """Allows the member in which an emitted model names its class, even in a strict schema."""
        if not self.starts or schema.get("additionalProperties") is not False:
            return schema
        return {**schema, "properties": {**schema.get("properties", {}), MARK: {}}}

    def refusal(self, code: str, problem: str, option: str | None = None) -> BatonError:
        """Builds an error that shows where the function is defined, and an example of `option`."""
        body = getattr(inspect.unwrap(self._function), "__code__", None)
        place = f"{body.co_filename}:{body.co_firstlineno}" if body else source_of(self._function)
        message = f'cannot subscribe the {self.kind} "{self.name}" ({place}): {problem.rstrip(".")}'
        example = f". Write it like {option}={_EXAMPLES[option]}" if option else ""
        return BatonError(code, message + example, {self.kind: self.name})

    def _read(self, option: str, table: Any, options: Mapping[str, Any]) -> list[dict[str, Any]]:
        given = options.get(option)
        if given is None:
            return []
        if self.kind == "task" and option != "on":
            raise self.refusal("invalid_argument", f"only runs have {option}; use @durable")
        try:
            if isinstance(given, list | tuple):
                return [_entry(table, one, f"{option}[{at}]") for at, one in enumerate(given)]
            return [_entry(table, given, option)]
        except BatonError as error:
            raise self.refusal(error.code, error.message, option) from None


def _entry(table: Any, given: object, path: str) -> dict[str, Any]:
    fields = {"event": given} if isinstance(given, str) else given
    if not isinstance(fields, Mapping):
        refuse(f"{path} must be a dictionary, got {shown(given)}")
    entry = read_entry(table, fields, f"{path}.")
    to_json(f"{path}.input", entry.get("input"))
    return entry


def read_entry(table: Any, fields: Mapping[str, Any], path: str = "") -> dict[str, Any]:
    """Like `read_options`, but also accepts a template string for `run_at`."""
    if not isinstance(run_at := fields.get("run_at"), str):
        return read_options(table, fields, path)
    return {**read_options(table, {**fields, "run_at": None}, path), "runAt": run_at}
