"""The operations that jobs and runs have in common."""

import json
import math
import re
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import aclosing
from typing import TYPE_CHECKING, Any, ClassVar
from urllib.parse import urlencode

from ..celery_names import missing_attribute
from ..duration import Duration
from ..errors import BatonError, milliseconds, refuse, shown
from ..signature import Signature
from ..typed.misreading import Misread
from ..typed.restoring import without_marks
from .api import Api, body_of, segment
from .explanation import Explanation
from .http.transport import Request
from .http.waits import Wait, events
from .views import LogLine, StreamChunk, StreamEnd, StreamEvent, StreamReset, view_of

FINAL_STATES = ("succeeded", "dead", "failed", "cancelled")
OUTBOX_PREFIX = "outbox-"
_ID = re.compile(r"[0-9a-fA-F-]{36}")

_DELIVERY_S_MAX = 60

LOCATORS: list[Callable[[str, str, float], str]] = []
"""Hooks of frameworks that map (collection, entry id, seconds to wait) to a job or run id."""


def _is_of_outbox(id: object) -> bool:
    return bool(LOCATORS) and isinstance(id, str) and id.startswith(OUTBOX_PREFIX)


def own_id_of(collection: str, id: str, timeout: Duration | None = None) -> str:
    """Returns the server's id for `id`. For an outbox entry, blocks until it is delivered."""
    if not _is_of_outbox(id):
        return id
    seconds = _DELIVERY_S_MAX if timeout is None else milliseconds("timeout", timeout) / 1_000
    return LOCATORS[-1](collection, id, seconds)


async def located(api: Api, collection: str, id: str, timeout: Duration | None = None) -> str:
    """`own_id_of`, without blocking an event loop."""
    if not _is_of_outbox(id):
        return id
    return await api.transport.driver.offload(lambda: own_id_of(collection, id, timeout))


class Remote:
    """A job or run on the server. With a `signature`, its result is rebuilt from JSON."""

    collection: ClassVar[str]
    is_of_old_outbox = False
    """True for an entry in an outbox of release 0.2 or earlier, whose ids are not job ids."""

    def __init__(
        self, api: Api, id: str, signature: Signature | None = None, is_duplicate: bool = False
    ) -> None:
        # Any other string could address another route, such as /jobs/count.
        if not isinstance(id, str) or not _ID.fullmatch(
            id.removeprefix(OUTBOX_PREFIX) if LOCATORS else id
        ):
            refuse(f"id must be a UUID as a string, got {shown(id)}")
        self.api = api
        self.id = id
        self.is_duplicate = is_duplicate
        self._signature = signature
        self._own_id = id

    async def locate(self, timeout: Duration | None = None) -> str:
        """Returns the server's id. Each operation awaits it before it uses `path`."""
        if self.is_of_old_outbox:
            refuse(
                "the entry was written, but its handle needs a newer outbox; "
                "run baton outbox install again"
            )
        self._own_id = await located(self.api, self.collection, self._own_id, timeout)
        return self._own_id

    @property
    def path(self) -> str:
        return f"/{self.collection}/{self._own_id}"

    async def explain(self) -> Explanation:
        await self.locate()
        return view_of(Explanation, await self.api.get(f"{self.path}/explanation"))

    async def logs(self) -> AsyncGenerator[LogLine, None]:
        await self.locate()
        query = ""
        while True:
            page = await self.api.get(f"{self.path}/logs{query}")
            for line in page["items"]:
                yield view_of(LogLine, line)
            if page["nextCursor"] is None:
                return
            query = "?" + urlencode({"cursor": page["nextCursor"]})

    async def stream(
        self, name: str, after: int, follow: bool
    ) -> AsyncGenerator[StreamEvent, None]:
        def path() -> str:
            query = urlencode({"after": after, "follow": json.dumps(follow)})
            return f"{self.path}/streams/{segment('stream', name)}?{query}"

        await self.locate()
        last = math.inf
        if not follow:
            # Ask for the last position first. A server that shuts down also ends the response, so
            # the end of the response does not prove that all chunks were read.
            streams = (await self.api.get(f"{self.path}/streams"))["items"]
            last = next((one["position"] for one in streams if one["name"] == name), 0)
        texts = events(self.api.transport, path, Wait(), lambda: after >= last)
        async with aclosing(texts):
            async for text in texts:
                event = await self.api.parse(text)
                if event["kind"] == "end":
                    yield StreamEnd(event["state"])
                    return
                after = event["position"]
                if event["kind"] == "reset":
                    yield StreamReset(after, event["source"], event["from"])
                elif event["kind"] == "chunk":
                    yield view_of(StreamChunk, event)

    async def cancel(self, fields: Mapping[str, Any]) -> None:
        await self.locate()
        try:
            await self.api.transport.send(Request("POST", f"{self.path}/cancel", body_of(fields)))
        except BatonError as error:
            # If a lost first try has already cancelled it, the retry is refused as finished.
            is_repeat = error.details.get("mayHaveHappened") and error.code.endswith("_finished")
            if not is_repeat or (await self.api.get(self.path))["state"] != "cancelled":
                raise

    async def changes(self, view: type[Any]) -> AsyncGenerator[Any, None]:
        """Yields the whole job or run now, and after each change until its end."""
        await self.locate()
        texts = events(self.api.transport, lambda: f"{self.path}/events", Wait())
        async with aclosing(texts):
            async for text in texts:
                changed = view_of(view, await self.api.parse(text))
                yield changed
                if changed.state in FINAL_STATES:
                    return

    async def _rebuilt(self, result: Any) -> Any:
        if result is None:
            await self.api.require_payloads()
        try:
            if self._signature is None:
                return without_marks(result)
            try:
                return self._signature.result_of(result)
            except Misread:
                if not await self._has_ended_before_upgrade():
                    raise
                return self._signature.result_of(result, predates_upgrade=True)
        except BatonError as error:
            subject = f"{self.collection[:-1]} {self.id}"
            message = f"{subject} has succeeded, but does not fit its return annotation: {error}"
            raise BatonError(error.code, message, {**error.details, "result": result}) from None

    async def _has_ended_before_upgrade(self) -> bool:
        """Whether the job or run ended before the server was upgraded from 0.5.

        Both times are ISO 8601 in UTC, so they can be compared as text.
        """
        ended = json.loads((await self.api.transport.send(Request("GET", self.path))).body)
        upgraded_at = (await self.api.get("/settings")).get("upgradedAt", "")
        return bool((ended.get("finishedAt") or upgraded_at) < upgraded_at)


class Handle:
    """What all handles have."""

    def __init__(self, remote: Remote) -> None:
        self.id: str = remote.id
        self.is_duplicate: bool = remote.is_duplicate
        """True if a key matched an earlier job or run, to which this handle then refers."""

    if not TYPE_CHECKING:
        __getattr__ = missing_attribute

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.id}>"
