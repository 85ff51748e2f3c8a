"""From what a caller submits to rows of the outbox. No server is needed."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..client.api import new_id
from ..client.app_events import event_of
from ..client.outbox_entry import NewEntry, entry_of, entry_text
from ..client.remote import own_id_of
from ..client.runs import Message, key_fields
from ..client.settings import Settings
from ..client.submissions import Key, Submission, job_of, job_of_call, run_of, start_of
from ..definitions import Call, TaskDefinition
from ..errors import refuse, shown


def job_entry(
    settings: Settings,
    task: Call[Any] | TaskDefinition[Any] | str,
    input: Any,
    options: Mapping[str, Any],
) -> NewEntry:
    if isinstance(task, Call):
        if input is not None:
            refuse("a prepared call has its input already")
        input, options, task = task.input, {**task.options, **options}, task.task
    return entry_of(settings, "job", job_of(settings, task, input, options))


def call_entries(settings: Settings, calls: Iterable[Call[Any]]) -> list[NewEntry]:
    jobs = [job_of_call(settings, call) for call in calls]
    return [entry_of(settings, "job", job) for job in jobs]


def run_entry(
    settings: Settings, workflow: Any, input: Any, options: Mapping[str, Any]
) -> NewEntry:
    # A `RunCall`, found by attribute so that producers need not import the workflow module.
    if hasattr(workflow, "workflow"):
        if input is not None:
            refuse("a prepared call has its input already")
        input, options = workflow.input, {**workflow.options, **options}
        workflow = workflow.workflow
    return entry_of(settings, "run", run_of(settings, workflow, input, options))


def event_entry(
    settings: Settings, name: str, payload: Any, id: str | None, tags: Sequence[str] | None
) -> NewEntry:
    return entry_of(settings, "run", event_of(name, payload, id, tags))


def message_entry(settings: Settings, to: Key | str, message: Message) -> NewEntry:
    """Builds the entry of a message, which is stored as a signal with the option `to`."""
    if isinstance(to, str):
        to = own_id_of("runs", to)
        with message.keyed(settings, "message", to, in_outbox=True) as message:
            return _entry(settings, to, message, to=to)
    key, run = key_fields(to), start_of(settings, to)
    name = f"{key['workflow']} {to.key}"
    with message.keyed(settings, "message", to, run, in_outbox=True) as message:
        if run is None:
            return _entry(settings, name, message, to=key)
        address = {**key, "start": run.options}
        return _entry(
            settings, name, message, to=address, startInput=entry_text(settings, run.input)
        )


def signal_entry(settings: Settings, run_id: str, message: Message) -> NewEntry:
    with message.keyed(settings, "signal", str(run_id), in_outbox=True) as message:
        return _entry(settings, run_id, message)


def _entry(settings: Settings, target: str, message: Message, **more: Any) -> NewEntry:
    options = {"name": message.name, "id": new_id() if message.id is None else message.id}
    for field, text in {"the id of the run": target, **options}.items():
        if not isinstance(text, str) or not text:
            refuse(f"{field} must be a string that is not empty, got {shown(text)}")
    # Entries with one name and debounce key are relayed in order.
    target = target if more else own_id_of("runs", target)
    signal = Submission(target, message.encoded(), {**options, **more, "debounce": {"key": ""}})
    return entry_of(settings, "signal", signal)
