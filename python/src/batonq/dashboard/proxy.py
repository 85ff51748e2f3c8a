"""A streaming reverse proxy to a client's server, shared by the ASGI, WSGI and Django mounts."""

import json
import re
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import ExitStack, closing, nullcontext, suppress
from typing import NamedTuple
from urllib.parse import quote

from ..client import AsyncClient, Client
from ..client.http.connection import Connection, Response
from ..client.http.pool import Pool
from ..embed import shutdown
from ..network import USER_AGENT
from .paths import IN_PATHS

_BODY_BYTES_MAX = 32 * 1024 * 1024
# Larger bodies are streamed, so that visitors cannot fill the application's memory.
CHUNK_BYTES = 256 * 1024
# Must exceed the longest long poll, and the heartbeat interval of event streams.
_SILENCE_SECONDS_MAX = 120
# How long a stream that opens during a shutdown lasts. Its client then reconnects to any replica.
_LAST_STREAM_SECONDS = 1
# Headers that are not forwarded, such as the application's cookies and credentials. This is a
# denylist, because webhooks can have headers of any name.
_WITHHELD = re.compile(
    "authorization|content-length|cookie|expect|forwarded|host|origin|proxy-.*|x-api-key"
    "|x-authorization|x-forwarded.*"
    # A separate server without access control refuses requests with the headers of proxies.
    "|forwarded-.*|via|x-original-forwarded.*|(?:.*-)?(?:client|connecting|real)-ip"
    "|x-envoy-.*|tailscale-.*"
)
_HOP_BY_HOP = {"connection", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"}
# Matches a token, but not Basic credentials, which a browser adds for the application's login.
_TOKEN = re.compile(r"(?:bearer +)?\S+", re.IGNORECASE)
# The authorization header of a public request. Without one, the server would identify the visitor
# by the application's client certificate, or as the local administrator.
_ANONYMOUS = "Baton-Anonymous"
_CREDENTIALS = {"authorization", "x-api-key", "x-authorization"}
_SERVER_PATH = "/(?:api|docs|ui)(?:[/?]|$)"

Read = Callable[[], Awaitable[bytes]]
"""Returns the next bytes of a request's body, or b"" at its end."""


class Asked(NamedTuple):
    """A request. Paths are percent-decoded, and names of headers are in lower case."""

    method: str
    prefix: bytes
    path: bytes
    """The path below `prefix`."""
    raw_path: bytes
    """The whole path as the client sent it, if the web server provides it."""
    query: bytes
    headers: Mapping[str, str]

    @property
    def encoded_prefix(self) -> str:
        return quote(self.prefix.rstrip(b"/"))

    @property
    def search(self) -> str:
        return "?" + quote(self.query, f"{IN_PATHS}%?") if self.query else ""


class Destination(NamedTuple):
    path: str
    """The percent-encoded path below the prefix."""
    route: str | None
    """The public route. None: the request gets the application's rights."""


class Answer(NamedTuple):
    status: int
    headers: dict[str, str]
    body: AsyncGenerator[bytes, None]


async def forward(
    client: Client | AsyncClient, asked: Asked, to: Destination, read: Read
) -> Answer:
    """Sends the request once, and streams both bodies."""
    answer = await _send(client, asked, to, read)
    if to.route == "live":
        # A page of another origin must be able to read the proxy's own errors too.
        answer.headers.setdefault("access-control-allow-origin", "*")
    return answer


async def _send(client: Client | AsyncClient, asked: Asked, to: Destination, read: Read) -> Answer:
    transport = client._api.transport
    pool = transport.pool
    if to.route:
        identity = _visitor_headers(asked, to.route, await transport.gateway_headers())
    else:
        identity = await transport.identity()
    head = _head_of(asked, pool, to.path, identity)
    start = bytearray()
    while len(start) < CHUNK_BYTES and (chunk := await read()):
        start += chunk
    try:
        connection = await pool.take(_deadline())
    except OSError as error:
        transport.note_failure(pool, error)
        return _unreachable(to, error)
    with ExitStack() as stack:
        stack.callback(connection.close)
        try:
            if not await _upload(connection, head.encode("latin-1", "replace"), bytes(start), read):
                return problem(413, "payload_too_large", f"The limit is {_BODY_BYTES_MAX} bytes.")
        except OSError as error:  # The visitor may have caused this error, so do not fail over.
            return _unreachable(to, error)
        try:
            response = await connection.response(_deadline())
        except OSError as error:
            transport.note_failure(pool, error)
            return _unreachable(to, error)
        stack.pop_all()
    response.is_complete |= asked.method == "HEAD"
    headers = _headers_of(response, asked.encoded_prefix)
    return Answer(response.status, headers, _body_of(connection, response))


async def _upload(connection: Connection, head: bytes, chunk: bytes, read: Read) -> bool:
    """Sends the request. Returns False, leaving it incomplete, if the body is too large."""

    async def send(data: bytes) -> None:
        # The server may refuse a request without reading its body. Its response then says why.
        with suppress(ConnectionError):
            await connection.send(data, _deadline())

    if len(chunk) < CHUNK_BYTES:
        await send(b"%bcontent-length: %d\r\n\r\n%b" % (head, len(chunk), chunk))
        return True
    await send(head + b"transfer-encoding: chunked\r\n\r\n")
    size = 0
    while (size := size + len(chunk)) <= _BODY_BYTES_MAX:
        await send(b"%x\r\n%b\r\n" % (len(chunk), chunk))
        if not chunk:
            return True
        chunk = await read()
    return False


def _unreachable(to: Destination, error: OSError) -> Answer:
    # Hide the error from public visitors, because it can name sockets and hosts.
    reason = "." if to.route else f": {error}"
    return problem(503, "unavailable", f"Baton's server cannot be reached{reason}")


def _visitor_headers(asked: Asked, route: str, gateway: dict[str, str]) -> dict[str, str]:
    """Returns the gateway headers without credentials, which must never identify a visitor."""
    others = {name: value for name, value in gateway.items() if name not in _CREDENTIALS}
    if route != "live":
        return {**others, "authorization": _ANONYMOUS}
    given = asked.headers.get("authorization", "")
    return {**others, "authorization": given} if _TOKEN.fullmatch(given) else others


def _head_of(asked: Asked, pool: Pool, path: str, identity: dict[str, str]) -> str:
    prefix = asked.encoded_prefix
    headers = {
        name: value
        for name, value in asked.headers.items()
        if value and name not in _HOP_BY_HOP and not _WITHHELD.fullmatch(name)
    }
    headers = {"user-agent": USER_AGENT, **headers, **identity}
    headers |= {"host": pool.server.authority, "connection": "close", "x-forwarded-prefix": prefix}
    lines = [f"{asked.method} {pool.server.prefix}{path}{asked.search} HTTP/1.1"]
    lines += (f"{name}: {value}" for name, value in headers.items())
    return "".join(re.sub("[\r\n]", " ", line) + "\r\n" for line in lines)


def _headers_of(response: Response, prefix: str) -> dict[str, str]:
    headers = {name.decode(): value.decode("latin-1") for name, value in response.headers}
    for name in (*_HOP_BY_HOP, "date", "set-cookie"):
        headers.pop(name, None)
    # A server adds the prefix itself only for a trusted proxy.
    lacks_prefix = f"^<?(?={_SERVER_PATH})(?!{re.escape(prefix)}{_SERVER_PATH})"
    for name in headers.keys() & {"location", "link"}:
        headers[name] = re.sub(lacks_prefix, rf"\g<0>{prefix}", headers[name])
    if response.content_type == b"text/event-stream":
        # The application's compression would hold events back.
        headers |= {"cache-control": "no-store, no-transform", "content-encoding": "identity"}
    return headers


async def _body_of(connection: Connection, response: Response) -> AsyncGenerator[bytes, None]:
    # A web server waits for open responses before it stops, so end event streams at shutdown.
    is_endless = response.content_type == b"text/event-stream"
    last_deadline = time.monotonic() + _LAST_STREAM_SECONDS

    def must_end() -> bool:
        return is_endless and shutdown.has_begun()

    ending = shutdown.observing(connection.interrupt) if is_endless else nullcontext()
    with closing(connection), ending:
        while True:
            yield bytes(response.body)
            response.body.clear()
            if response.is_complete:
                return
            try:
                await connection.read_more(response, last_deadline if must_end() else _deadline())
            except OSError:
                if must_end():
                    return
                raise


def redirect(location: str, status: int = 302) -> Answer:
    return Answer(status, {"location": location}, _once(b""))


def problem(status: int, code: str, detail: str) -> Answer:
    """Builds an error response in the server's own format, which the dashboard can show."""
    headers = {"content-type": "application/problem+json", "cache-control": "no-store"}
    body = json.dumps({"status": status, "code": code, "detail": detail}).encode()
    return Answer(status, headers, _once(body))


async def _once(body: bytes) -> AsyncGenerator[bytes, None]:
    yield body


def _deadline() -> float:
    return time.monotonic() + _SILENCE_SECONDS_MAX
