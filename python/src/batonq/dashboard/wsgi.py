"""The dashboard and the public routes as WSGI applications."""

import sys
from collections.abc import Callable, Iterable
from http.client import responses
from typing import Any

from ..client import default_client
from ..client.http.driver import block, block_each
from ..embed.shutdown import watch_signals
from .mounts import Decision, public_mount, to_dashboard
from .proxy import CHUNK_BYTES, Answer, Asked, Read, forward


def wsgi_dashboard(
    *, authorize: Callable[[dict[str, Any]], bool]
) -> Callable[[dict[str, Any], Any], Iterable[bytes]]:
    """Returns a WSGI app that serves the dashboard of the default client's server at `SCRIPT_NAME`.

    `authorize` gets the environ of each request. Only True admits the request, which then has the
    client's permissions.
    """
    watch_signals()

    def application(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
        asked = _asked_of(environ)
        return _respond(asked, to_dashboard(asked, authorize(environ)), environ, start_response)

    return application


def wsgi_public_routes(
    *, dashboard_path: str | None = None
) -> Callable[[dict[str, Any], Any], Iterable[bytes]]:
    """Serves webhooks, approval links and run tokens, without the rights of the default client.

    Links to pages of the dashboard, as in notifications, are redirected to `dashboard_path`.
    """
    watch_signals()
    decide = public_mount(dashboard_path)

    def application(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
        asked = _asked_of(environ)
        return _respond(asked, decide(asked), environ, start_response)

    return application


def _respond(
    asked: Asked, decision: Decision, environ: dict[str, Any], start_response: Any
) -> Iterable[bytes]:
    if isinstance(decision, Answer):
        answer = decision
    else:
        answer = block(forward(default_client(), asked, decision, _reader(environ)))
    status = f"{answer.status} {responses.get(answer.status, 'Unknown')}"
    start_response(status, list(answer.headers.items()))
    return block_each(answer.body)


def raw_path_of(environ: dict[str, Any]) -> bytes:
    return str(environ.get("RAW_URI") or environ.get("REQUEST_URI", "")).encode("latin-1")


def _asked_of(environ: dict[str, Any]) -> Asked:
    names = ("SCRIPT_NAME", "PATH_INFO", "QUERY_STRING")
    prefix, path, query = (environ.get(name, "").encode("latin-1") for name in names)
    headers = {
        name.removeprefix("HTTP_").lower().replace("_", "-"): value
        for name, value in environ.items()
        if name.startswith("HTTP_") or name == "CONTENT_TYPE"
    }
    return Asked(environ["REQUEST_METHOD"], prefix, path, raw_path_of(environ), query, headers)


def _reader(environ: dict[str, Any]) -> Read:
    length = environ.get("CONTENT_LENGTH", "")
    unknown = sys.maxsize if environ.get("wsgi.input_terminated") else 0
    left = int(length) if length.isdecimal() else unknown

    async def read() -> bytes:
        nonlocal left
        chunk = bytes(environ["wsgi.input"].read(min(left, CHUNK_BYTES))) if left else b""
        left -= len(chunk)
        return chunk

    return read
