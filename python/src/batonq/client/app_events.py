"""The operations on app events and their subscriptions."""

import re
from collections.abc import AsyncGenerator, Sequence
from datetime import datetime
from typing import Annotated, Any, Literal, NamedTuple, TypedDict
from urllib.parse import urlencode

from ..app_events.declaration import StartOptions, read_entry
from ..definitions import TaskDefinition, WorkflowDefinition
from ..duration import Duration
from ..errors import BatonError, refuse, shown
from ..gen.options import JobOptions
from ..json_text import tagged_json, to_json
from ..options import read_options, with_unique_scope
from ..secret_text import with_escapes
from ..typed.messages import with_classes
from ..values import escape
from .api import Api, Payload, body_of, new_id, segment
from .follow_ups import follow_up_keys
from .guards import refuse_in_function
from .http.driver import BlockingDriver
from .http.transport import Request
from .management import DeletedEvents, Deletions, read_conditions
from .outbox_entry import entry_of, take_detour
from .remote import OUTBOX_PREFIX
from .submissions import ENTRY_NAME, Submission, workflow_name
from .transaction import Transaction
from .views import view_of

Action = Literal["start", "cancel", "signal"]
Selection = Literal["untaken", "pending", "quarantined"]


class EmittedAppEvent(NamedTuple):
    """An event that was written to the outbox has only `id` and `outbox_id`."""

    id: str
    is_duplicate: bool | None = None
    subscriber_count: int | None = None
    quarantined_count: int | None = None
    outbox_id: str | None = None


class AppEventDelivery(NamedTuple):
    """What an app event did to one job or run."""

    action: Action
    state: Literal["delivered", "pending", "quarantined", "dismissed", "skipped", "unmatched"]
    task: str | None
    workflow: str | None
    signal: str | None
    key: str | None
    job_id: str | None
    run_id: str | None
    error_code: str | None
    error: str | None


class BlockedKey(NamedTuple):
    """An ordered key that a quarantined delivery blocks."""

    limit: str
    key: str | None


class AppEvent(NamedTuple):
    """A stored app event. Only `get` fills `payload`, and `list` leaves `deliveries` empty."""

    name: str
    id: str
    at: datetime
    emitted_by: str
    payload: Any
    subscriber_count: int
    pending_count: int
    quarantined_count: int
    deliveries: list[AppEventDelivery]
    blocked_keys: list[BlockedKey] = []  # noqa: RUF012


class AppSubscription(NamedTuple):
    """What the app events of one name do to a task or workflow."""

    id: str
    event: str
    action: Action
    task: str | None
    workflow: str | None
    signal: str | None
    filter: str | None
    input: Any
    key: str | None
    run_key: str | None
    source: str | None
    is_undeclared: bool


class SubscribeOptions(StartOptions, total=False):
    """Options of `subscribe`. Give either `task` or `workflow`. The rest work as in `on`."""

    task: TaskDefinition[Any] | str
    workflow: WorkflowDefinition[Any] | str
    filter: str
    input: Any


class _Identity(TypedDict, total=False):
    name: Annotated[str, 1, 128]
    id: Annotated[str, 1, 255]


def event_of(
    name: str,
    payload: Any,
    id: str | None,
    tags: Sequence[str] | None,
    retention: Duration | None = None,
) -> Submission:
    """Validates an app event, and returns it as a submission that the outbox can store."""
    refuse_in_function()
    if not isinstance(name, str) or not re.fullmatch(r"[A-Za-z0-9][\w.:/-]*", name, re.A):
        refuse(f"name must begin with a letter or digit, and may have _-.:/, got {shown(name)}")
    read_options(_Identity, {"name": name, "id": id})
    # Include the model's default values: filters, keys and subscribers do not know the model.
    text = to_json("payload", with_classes(payload, "mark"))
    options: dict[str, Any] = {
        "correlationId": name,
        **({"idempotencyKey": id} if id else {}),
        **read_options(JobOptions, {"tags": tags or None, "retention": retention}),
    }
    return Submission(ENTRY_NAME, Payload("payload", text, is_compared=True), options)


async def emit(
    api: Api,
    name: str,
    payload: Any,
    id: str | None,
    tags: Sequence[str] | None,
    retention: Duration | None,
    tx: Any,
) -> EmittedAppEvent:
    event = event_of(name, payload, id, tags, retention)
    if tx is not ...:
        transaction = Transaction(tx, is_async=not isinstance(api.transport.driver, BlockingDriver))
        entry = entry_of(api.settings, "run", event)
        [entry_id] = await transaction.insert(api.settings, [entry])
        return EmittedAppEvent(entry.options["idempotencyKey"], outbox_id=entry_id)
    if entries := take_detour(api.settings, "run", [event]):
        entry_id = entries[0].id.removeprefix(OUTBOX_PREFIX)
        return EmittedAppEvent(entries[0].options["idempotencyKey"], outbox_id=entry_id)
    with follow_up_keys(api.settings, "run", [event]) as [event]:
        id = event.options.get("idempotencyKey")
        [sealed] = await api.seal(event.input)
        own = {key: value for key, value in event.options.items() if key in ("tags", "retentionMs")}
        # With an id, the call is safe to repeat.
        body = body_of({"name": name, "id": id or new_id(), **own}, payload=sealed)
        emitted = view_of(EmittedAppEvent, await api.call(Request("POST", "/app-events", body)))
    # The id was generated here, so a duplicate can only be an earlier try of this same call.
    return emitted._replace(is_duplicate=False) if id is None else emitted


async def each(
    api: Api, name: str | None, only: Selection | None
) -> AsyncGenerator[AppEvent, None]:
    given: dict[str, str | None] = {"name": name, "only": only}
    query = {field: value for field, value in given.items() if value is not None}
    while True:
        page = await api.get(f"/app-events?{urlencode(query)}")
        for event in page["items"]:
            yield view_of(AppEvent, event)
        if not page.get("nextCursor"):
            return
        query["cursor"] = page["nextCursor"]


async def get(api: Api, name: str, id: str) -> AppEvent:
    return view_of(AppEvent, await api.get(_path(name, id)))


async def repair(
    api: Api, name: str, id: str, verb: Literal["retry", "dismiss"], *, untaken: bool = False
) -> AppEvent:
    query = "?untaken=true" if untaken else ""
    request = Request("POST", f"{_path(name, id)}/{verb}{query}", headers="content-length: 0\r\n")
    return view_of(AppEvent, await api.call(request))


async def delete(api: Api, name: str, id: str) -> None:
    await api.call(Request("DELETE", _path(name, id)))


async def delete_many(api: Api, filter: DeletedEvents, dry_run: bool) -> Deletions:
    fields = {**read_conditions(DeletedEvents, filter), "isDryRun": dry_run}
    deleted = kept = 0
    while True:
        page = await api.call(Request("POST", "/app-events/deletions", body_of(fields)))
        deleted, kept = deleted + page["deletedCount"], kept + page["keptCount"]
        if not page.get("nextCursor"):
            return Deletions(deleted, kept)
        fields["cursor"] = page["nextCursor"]


async def subscriptions(api: Api) -> list[AppSubscription]:
    return [view_of(AppSubscription, one) for one in (await api.get("/app-subscriptions"))["items"]]


async def subscribe(api: Api, event: str, options: SubscribeOptions) -> AppSubscription:
    spec: dict[str, Any] = {**options, "event": event}
    own = {name: spec.pop(name) for name in StartOptions.__annotations__ if name in spec}
    spec["options"] = read_entry(StartOptions, own) or None
    if isinstance(task := options.get("task"), TaskDefinition):
        spec["task"] = task.name
    if task and spec["options"]:
        spec["options"] = with_unique_scope(spec["options"])
    if workflow := options.get("workflow"):
        spec["workflow"] = workflow_name(workflow)
    spec = {field: value for field, value in spec.items() if value is not None}
    body = escape(with_escapes(tagged_json("options", spec)))
    return view_of(AppSubscription, await api.call(Request("PUT", "/app-subscriptions", body)))


async def unsubscribe(api: Api, id: str) -> None:
    try:
        await api.call(Request("DELETE", f"/app-subscriptions/{segment('id', id)}"))
    except BatonError as error:
        # An earlier try whose response was lost may already have deleted the subscription.
        if error.code != "subscription_not_found" or not error.details.get("mayHaveHappened"):
            raise


def _path(name: str, id: str) -> str:
    return f"/app-events/{segment('name', name)}/{segment('id', id)}"
