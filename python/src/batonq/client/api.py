"""Calls of the REST API with JSON: seals the payloads of requests, and opens responses."""

import json
import math
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

from ..duration import Duration
from ..errors import BatonError, milliseconds, refuse, shown
from ..json_text import to_json
from ..marks import read_marked
from ..values import (
    PAYLOAD_BYTES_MAX_DEFAULT,
    Sealer,
    ValueLimits,
    has_marker,
    is_plain,
    open_payload,
)
from .guards import refuse_blocking_wait
from .http.driver import BlockingDriver, Driver, block
from .http.shared_requests import SharedRequests
from .http.transport import Request, Transport, in_doubt
from .http.waits import Wait
from .settings import ClientOptions, Settings

_CACHE_SECONDS = 10


Parse = Callable[[bytes], Awaitable[Any]]


class Payload(NamedTuple):
    """The user's JSON in a request. The two flags are passed to `Sealer`."""

    field: str
    json: bytes
    is_compared: bool = False
    names_secrets: bool = False


class Api:
    """What all operations of one client share."""

    def __init__(self, options: ClientOptions, driver: Driver) -> None:
        self.settings = Settings(options)
        self.transport = Transport(self.settings, driver)
        self._store = _HttpStore(Transport(self.settings, BlockingDriver()))
        self.submits = SharedRequests(driver, self.post_jobs, new_id)
        self._reads_payloads_until = 0.0

    async def call(
        self, request: Request, deadline: float = math.inf, parse: Parse | None = None
    ) -> Any:
        """Returns the JSON value of the response."""
        response = await self.transport.send(request, deadline)
        return None if response.status == 204 else await (parse or self.parse)(bytes(response.body))

    async def post_jobs(self, jobs: list[bytes], request_id: str) -> list[Any]:
        is_bulk = len(jobs) > 1
        fields = b'"jobs":[%b]' % b",".join(jobs) if is_bulk else jobs[0][1:-1]
        body = b'{%b,"requestId":"%b"}' % (fields, request_id.encode())
        response = await self.transport.send(Request("POST", "/jobs" + "/bulk" * is_bulk, body))
        try:
            answer = await self.parse(bytes(response.body))
        except BatonError as error:
            raise in_doubt(error) from None
        return list(answer["jobs"]) if is_bulk else [answer]

    async def get(self, path: str) -> Any:
        return await self.call(Request("GET", path))

    async def poll(
        self, request: Callable[[int], Request], wait: Wait, parse: Parse | None = None
    ) -> Any:
        """Makes one long poll, and retries it in an outage. `request` gets the wait in ms."""
        refuse_blocking_wait(self.transport.driver)
        while True:
            seconds = wait.poll_seconds()
            polled = request(math.ceil(seconds * 1_000))._replace(wait_seconds=seconds)
            try:
                answer = await self.call(polled, wait.response_deadline, parse)
            except BatonError as error:
                await wait.recover(self.transport, error)
            else:
                wait.note_contact()
                return answer

    async def open(self, text: bytes) -> bytes:
        """Replaces the stored and encrypted values in the JSON by their content."""
        if not has_marker(text):
            return text
        return await self.transport.driver.offload(
            lambda: open_payload(text, self._store, self.settings.codec)
        )

    async def parse(self, text: bytes) -> Any:
        opened = await self.open(text)
        try:
            return read_marked(opened)
        except ValueError as error:
            raise BatonError("malformed_json", f"cannot read the response: {error}") from None

    async def seal(self, *payloads: Payload) -> list[bytes]:
        # The default limit is enough here: a server with a lower one stores the payload itself.
        codec = self.settings.codec
        if all(is_plain(one.json, PAYLOAD_BYTES_MAX_DEFAULT, codec) for one in payloads):
            return [one.json for one in payloads]
        return await self.transport.driver.offload(lambda: self._seal(payloads))

    async def require_payloads(self) -> None:
        """Raises without `payloads:read`: the server would omit results, which reads as None."""
        if time.monotonic() < self._reads_payloads_until:
            return
        if "payloads:read" not in (await self.get("/whoami"))["permissions"]:
            message = "reading a result needs the permission payloads:read"
            raise BatonError("permission_denied", message, {"permission": "payloads:read"})
        self._reads_payloads_until = time.monotonic() + _CACHE_SECONDS

    def close(self) -> None:
        self.transport.close()
        self._store.transport.close()

    def _seal(self, payloads: Sequence[Payload]) -> list[bytes]:
        store, limits, codec = self._store, self._store.limits(), self.settings.codec
        return [
            Sealer(store, limits, codec, is_compared, names_secrets).seal(text, field)
            for field, text, is_compared, names_secrets in payloads
        ]


class _HttpStore:
    """Reads and writes stored values. It blocks, as codecs do, so `AsyncClient` uses a thread."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport
        self._limits: ValueLimits | None = None
        self._asked_at = 0.0

    def limits(self) -> ValueLimits:
        if self._limits is None or time.monotonic() - self._asked_at > _CACHE_SECONDS:
            told = json.loads(self._send(Request("GET", "/values/limits")))
            limits = told["payloadBytesMax"], told["valueBytesMax"]
            self._limits, self._asked_at = ValueLimits(*limits), time.monotonic()
        return self._limits

    def put_part(self, value_id: str, index: int, data: bytes) -> None:
        path = f"/values/{value_id}/parts/{index}"
        self._send(Request("PUT", path, data, "application/octet-stream"))

    def get_part(self, value_id: str, index: int) -> bytes:
        return self._send(Request("GET", f"/values/{value_id}/parts/{index}"))

    def _send(self, request: Request) -> bytes:
        return bytes(block(self.transport.send(request)).body)


def body_of(fields: Mapping[str, Any], **texts: bytes) -> bytes:
    """A JSON object. `texts` are members that are JSON already."""
    members = [b'"%b":%b' % (name.encode(), text) for name, text in texts.items()]
    if fields:
        members.append(to_json("options", fields)[1:-1])
    return b"{%b}" % b",".join(members)


def segment(field: str, text: object) -> str:
    """Quotes a path segment. Refuses "", "." and "..", which would address another route."""
    if not isinstance(text, str) or text in ("", ".", ".."):
        refuse(f"{field} must be a name or an id, got {shown(text)}")
    return quote(text, safe="", errors="surrogatepass")


def new_id() -> str:
    """A UUIDv7 (RFC 9562 §5.7): ids in time order keep the server's inserts on a few pages."""
    now, random = f"{time.time_ns() // 1_000_000:012x}", os.urandom(9).hex()
    return f"{now[:8]}-{now[8:]}-7{random[:3]}-8{random[3:6]}-{random[6:]}"


def wait_of(timeout: Duration | None, missing: str, details: Mapping[str, Any]) -> Wait:
    """Builds the `Wait` for a timeout. `missing` begins its error: `job 7 has not ended`."""
    if timeout is None:
        return Wait()
    ms = milliseconds("timeout", timeout)
    message = f"{missing} within {ms} ms; it continues"
    return Wait(ms / 1_000, BatonError("deadline_exceeded", message, {**details, "timeoutMs": ms}))


async def defining[T](send: Callable[[], Awaitable[T]], define: Callable[[], Awaitable[bool]]) -> T:
    """Calls `send`. If the server lacks the task or workflow, calls `define` and sends again.

    `define` returns False if it has no definition to register, and the error is then raised.
    """
    try:
        return await send()
    except BatonError as error:
        codes = {error.code, *(item["code"] for item in error.details.get("items", ()))}
        # The first definition creates its namespace.
        lacking = {"task_not_found", "workflow_not_found", "namespace_not_found"}
        if codes.isdisjoint(lacking) or not await define():
            raise
    return await send()
