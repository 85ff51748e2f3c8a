"""The operations on runs, and their messages."""

import json
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import aclosing, asynccontextmanager, contextmanager
from typing import Any, Literal, NamedTuple
from urllib.parse import urlencode

from ..definitions import WorkflowDefinition
from ..duration import Duration
from ..errors import BatonError, refuse, shown
from ..json_text import to_json
from ..typed.messages import with_classes
from ..typed.restoring import without_marks
from ..values import escape
from .api import Api, Payload, body_of, defining, new_id, segment, wait_of
from .follow_ups import follow_up_keys, lasting
from .guards import waiting_for
from .http.transport import Request
from .http.waits import Wait, events
from .outbox_entry import take_detour
from .remote import OUTBOX_PREFIX, Remote, located
from .settings import Settings
from .submissions import Key, Submission, run_of, start_of, workflow_name
from .transaction import submit_in
from .views import Run, RunFailedError, SentMessage, view_of


class Message(NamedTuple):
    name: str
    payload: Any
    id: str | None

    def encoded(self) -> Payload:
        text = to_json("payload", with_classes(self.payload))
        return Payload("payload", text, self.id is not None)

    @contextmanager
    def keyed(
        self,
        settings: Settings,
        kind: Literal["signal", "message"],
        to: Key | str,
        start: Submission | None = None,
        *,
        in_outbox: bool = False,
    ) -> Iterator["Message"]:
        """Yields the message. In a handler or step, one without an id gets an automatic id."""
        options = {
            "to": to if isinstance(to, str) else key_fields(to),
            "start": start and [start.input.json, lasting(start.options)],
            **({} if self.id is None else {"idempotencyKey": self.id}),
        }
        call = Submission(self.name, self.encoded(), options)
        with follow_up_keys(settings, kind, [call], in_outbox=in_outbox) as [call]:
            yield self._replace(id=call.options.get("idempotencyKey"))


MessageDetour = Callable[[Settings, Literal["signal", "message"], Any, Message], str | None]

MESSAGE_DETOURS: list[MessageDetour] = []
"""Like `DETOURS`, for a signal or message and its address. Each returns an entry's id, or None."""


class RemoteRun(Remote):
    collection = "runs"

    async def get(self, generation: int | None = None) -> Run:
        await self.locate()
        query = "" if generation is None else "?" + urlencode({"generation": generation})
        return view_of(Run, await self.api.get(self.path + query))

    async def result(self, timeout: Duration | None) -> Any:
        wait = wait_of(timeout, f"run {self.id} has not ended", {"runId": self.id})
        await self.locate(timeout)
        while True:
            with waiting_for(f"run {self.id}"):
                run = await self._ended(wait)
            if run["state"] != "succeeded":
                # Fetch the run with its steps. It may have been repaired since the first read.
                run = await self.api.poll(lambda _: Request("GET", self.path), wait)
            if run["state"] == "succeeded":
                return await self._rebuilt(run.get("output"))
            if run["state"] != "running":
                raise RunFailedError(view_of(Run, run))

    async def signal(self, message: Message) -> None:
        own_id = await self.locate()
        if any(detour(self.api.settings, "signal", own_id, message) for detour in MESSAGE_DETOURS):
            return
        with message.keyed(self.api.settings, "signal", self.id) as message:
            [payload] = await self.api.seal(message.encoded())
            await self._signal(message.name, payload, {"id": message.id})

    async def decide(
        self, step: str, is_approved: bool, comment: str, execution: int | None
    ) -> None:
        # Sent as a signal with a request id, so a retry cannot decide the step's next execution.
        decision = to_json("comment", {"isApproved": is_approved, "comment": comment})
        await self._signal(f"approval:{step}", decision, {"execution": execution})

    async def _signal(self, name: str, payload: bytes, fields: Mapping[str, Any]) -> None:
        await self.locate()
        body = body_of({**fields, "requestId": new_id()}, payload=payload)
        await self.api.call(Request("POST", f"{self.path}/signals/{segment('name', name)}", body))

    async def _ended(self, wait: Wait) -> Any:
        texts = events(self.api.transport, lambda: f"{self.path}/events?stepLimit=0", wait)
        async with aclosing(texts):
            async for text in texts:
                # Only the last event is opened: each refers to the input, which may be large.
                if json.loads(text)["state"] != "running":
                    return await self.api.parse(text)


async def start(
    api: Api,
    workflow: WorkflowDefinition[Any] | str,
    input: Any,
    options: Mapping[str, Any],
    tx: Any = ...,
) -> RemoteRun:
    run = run_of(api.settings, workflow, input, options)
    if tx is not ...:
        return (await submit_in(tx, api, RemoteRun, [run], [workflow]))[0]
    signature = None if isinstance(workflow, str) else workflow.signature
    if entries := take_detour(api.settings, "run", [run]):
        return RemoteRun(api, entries[0].id, signature)
    with follow_up_keys(api.settings, "run", [run]) as [run]:
        [sealed] = await api.seal(run.input)
        body = body_of({"workflow": run.name, **run.options, "requestId": new_id()}, input=sealed)
        request = Request("POST", "/runs", body)
        started = await defining(lambda: api.call(request), lambda: define_workflow(api, workflow))
    return RemoteRun(api, started["runId"], signature, started["isDuplicate"])


async def send(api: Api, to: Key | str, message: Message) -> SentMessage:
    if isinstance(to, str):
        to = await located(api, "runs", to)
    for detour in MESSAGE_DETOURS:
        if entry_id := detour(api.settings, "message", to, message):
            # Which run holds a key is known only when the relay delivers the message.
            return SentMessage(to if isinstance(to, str) else OUTBOX_PREFIX + entry_id, False)
    async with _addressed(api, to, message) as (fields, texts):
        request = Request("POST", "/messages", body_of(fields, **texts))
        sent = await defining(lambda: api.call(request), lambda: _define_started(api, to))
    return view_of(SentMessage, sent)


async def ask(api: Api, to: Key | str, message: Message, timeout: Duration | None) -> Any:
    def request(wait_ms: int) -> Request:
        return Request("POST", "/messages/ask", body_of({**fields, "waitMs": wait_ms}, **texts))

    async with _addressed(api, to, message) as (fields, texts):
        missing = f'the run has not replied to "{message.name}" with the id {fields["id"]}'
        wait = wait_of(timeout, missing, {"messageId": fields["id"]})
        # The first call does not wait, so it fails like `send` if no server takes the message.
        answer = await defining(lambda: api.call(request(0)), lambda: _define_started(api, to))
    try:
        while not answer["isReplied"]:
            wait.check()
            with waiting_for(f'the reply to "{message.name}"'):
                answer = await api.poll(request, wait)
    except BatonError as error:
        error.details["messageId"] = fields["id"]
        if error.code != "no_reply":
            error.details["mayHaveHappened"] = True
        raise
    return without_marks(answer.get("reply"))


async def state(api: Api, to: Key | str, name: str) -> Any:
    address = {"runId": await located(api, "runs", to)} if isinstance(to, str) else key_fields(to)
    answer = await api.get("/state?" + urlencode({**address, "name": name}))
    return answer["values"].get(name)


async def define_workflow(api: Api, workflow: WorkflowDefinition[Any] | str) -> bool:
    """Registers the workflow unless the server has it. Returns False if given only a name."""
    if isinstance(workflow, str):
        return False
    path = f"/workflows/{segment('workflow', workflow.name)}"
    body = escape(to_json("definition", workflow.definition()))
    try:
        await api.call(Request("PUT", path, body, headers="if-none-match: *\r\n"))
    except BatonError as error:
        if error.code != "precondition_failed":
            raise
    return True


def key_fields(to: object) -> dict[str, Any]:
    if not isinstance(to, Key):
        refuse(f"expected the id of a run or a Key, got {shown(to)}")
    return {"workflow": workflow_name(to.workflow), "key": to.key}


async def _define_started(api: Api, to: Key | str) -> bool:
    return isinstance(to, Key) and to.start is not False and await define_workflow(api, to.workflow)


@asynccontextmanager
async def _addressed(
    api: Api, to: Key | str, message: Message
) -> AsyncIterator[tuple[dict[str, Any], dict[str, bytes]]]:
    """Yields a message's request body as (plain fields, JSON texts). Send it inside the block."""
    address: str | dict[str, Any]
    if isinstance(to, str):
        to = await located(api, "runs", to)
        address, run = to, None
    else:
        address, run = key_fields(to), start_of(api.settings, to)
    with message.keyed(api.settings, "message", to, run) as message:
        [payload] = await api.seal(message.encoded())
        fields = {"name": message.name, "id": new_id() if message.id is None else message.id}
        if run is None:
            yield {**fields, "to": address}, {"payload": payload}
        else:
            [sealed] = await api.seal(run.input)
            start = body_of(run.options, input=sealed)
            yield fields, {"payload": payload, "to": body_of(key_fields(to), start=start)}
