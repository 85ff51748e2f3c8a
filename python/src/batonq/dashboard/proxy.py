"""A streaming reverse proxy to the server of a client. Each kind of mount adapts it."""

import json
import re
import time
from collections.abc import AsyncGenerator, Mapping
from contextlib import closing
from typing import NamedTuple
from urllib.parse import quote, unquote_to_bytes

from ..client import AsyncClient, Client
from ..client.http.connection import Connection, Response
from ..client.http.pool import Pool

BODY_BYTES_MAX = 32 * 1024 * 1024
# Above the longest poll, and the interval of an event stream's heartbeats.
_SILENCE_SECONDS_MAX = 120
# The application's cookies and credentials stay with it. Webhooks have headers of any name.
_WITHHELD = re.compile(
    "authorization|content-length|cookie|expect|forwarded|host|origin|proxy-.*|x-api-key"
    "|x-authorization|x-forwarded-.*"
)
_HOP_BY_HOP = {"connection", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"}
_IN_PATHS = "/:@!$&'()*+,;="


class Asked(NamedTuple):
    """A request. Paths are percent-decoded, and names of headers are in lower case."""

    method: str
    prefix: bytes
    path: bytes
    """Below the prefix."""
    raw_path: bytes
    """Whole and as it was sent, if the web server tells."""
    query: bytes
    headers: Mapping[str, str]


class Answer(NamedTuple):
    status: int
    headers: dict[str, str]
    body: AsyncGenerator[bytes, None]


def refusal(asked: Asked, verdict: object) -> Answer | None:
    """`verdict` is what `authorize` has returned."""
    # Exactly True: a redirect to the login page and a coroutine are truthy too.
    if verdict is not True:
        return _problem(403, "permission_denied", "The application does not let you use Baton.")
    if _is_forged(asked):
        return _problem(403, "origin_not_allowed", "Pages of other origins cannot change anything.")
    return None


async def forward(client: Client | AsyncClient, asked: Asked, body: bytes) -> Answer:
    """The request is sent once, and never retried."""
    prefix, transport = quote(asked.prefix.rstrip(b"/")), client._api.transport
    if asked.path in (b"", b"/"):
        return Answer(302, {"location": f"{prefix}/ui/"}, _once(b""))
    if len(body) > BODY_BYTES_MAX:
        return _problem(413, "payload_too_large", f"The limit is {BODY_BYTES_MAX} bytes.")
    pool = transport.pool
    head = _head_of(asked, pool, prefix) + await transport.authorization()
    message = f"{head}content-length: {len(body)}\r\n\r\n".encode("latin-1", "replace") + body
    try:
        connection = await pool.take(_deadline())
        response = await connection.request(message, _deadline())
    except OSError as error:
        transport.note_failure(pool, error)
        return _problem(503, "unavailable", f"Baton's server cannot be reached: {error}")
    response.is_complete |= asked.method == "HEAD"
    return Answer(response.status, _headers_of(response, prefix), _body_of(connection, response))


def _is_forged(asked: Asked) -> bool:
    """A login is usually a cookie, which browsers also send for pages of other origins."""
    site, origin, host = map(asked.headers.get, ("sec-fetch-site", "origin", "host"))
    if asked.method in ("GET", "HEAD", "OPTIONS"):
        return False
    if site is not None:
        return site != "same-origin"
    return origin not in (None, f"http://{host}", f"https://{host}")


def _head_of(asked: Asked, pool: Pool, prefix: str) -> str:
    headers = {
        name: value
        for name, value in asked.headers.items()
        if value and name not in _HOP_BY_HOP and not _WITHHELD.fullmatch(name)
    }
    headers |= {"host": pool.server.authority, "connection": "close", "x-forwarded-prefix": prefix}
    query = "?" + quote(asked.query, f"{_IN_PATHS}%?") if asked.query else ""
    lines = [f"{asked.method} {pool.server.prefix}{_path_of(asked)}{query} HTTP/1.1"]
    lines += (f"{name}: {value}" for name, value in headers.items())
    return "".join(re.sub("[\r\n]", " ", line) + "\r\n" for line in lines)


def _path_of(asked: Asked) -> str:
    """Only the raw path tells a slash in a name from one between names."""
    parts = asked.raw_path.partition(b"?")[0].split(b"/")
    for skipped in (asked.prefix.rstrip(b"/").count(b"/"), 0):
        if unquote_to_bytes(raw := b"/" + b"/".join(parts[skipped + 1 :])) == asked.path:
            return quote(raw, f"{_IN_PATHS}%")
    return quote(asked.path, _IN_PATHS)


def _headers_of(response: Response, prefix: str) -> dict[str, str]:
    headers = {name.decode(): value.decode("latin-1") for name, value in response.headers}
    for name in (*_HOP_BY_HOP, "date", "set-cookie"):
        headers.pop(name, None)
    # A server adds the prefix itself only for a trusted proxy.
    location = headers.get("location", "")
    if location.startswith("/") and not location.startswith(f"{prefix}/"):
        headers["location"] = prefix + location
    if response.content_type == b"text/event-stream":
        # The application's compression would hold events back.
        headers |= {"cache-control": "no-store, no-transform", "content-encoding": "identity"}
    return headers


async def _body_of(connection: Connection, response: Response) -> AsyncGenerator[bytes, None]:
    with closing(connection):
        while True:
            yield bytes(response.body)
            response.body.clear()
            if response.is_complete:
                return
            await connection.read_more(response, _deadline())


def _problem(status: int, code: str, detail: str) -> Answer:
    """In the form of the server's own errors, which the dashboard shows."""
    headers = {"content-type": "application/problem+json", "cache-control": "no-store"}
    body = json.dumps({"status": status, "code": code, "detail": detail}).encode()
    return Answer(status, headers, _once(body))


async def _once(body: bytes) -> AsyncGenerator[bytes, None]:
    yield body


def _deadline() -> float:
    return time.monotonic() + _SILENCE_SECONDS_MAX
