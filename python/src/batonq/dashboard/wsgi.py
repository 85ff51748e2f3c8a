"""The dashboard as a WSGI application."""

from collections.abc import Callable, Iterable
from http.client import responses
from typing import Any

from ..client import default_client
from ..client.http.driver import block, block_each
from .proxy import BODY_BYTES_MAX, Asked, forward, refusal


def wsgi_dashboard(
    *, authorize: Callable[[dict[str, Any]], bool]
) -> Callable[[dict[str, Any], Any], Iterable[bytes]]:
    """Shows the default client's server below `SCRIPT_NAME`.

    `authorize` gets the environ of each request. Only True admits it, with the client's rights.
    """

    def application(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
        asked = _asked_of(environ)
        answer = refusal(asked, authorize(environ))
        answer = answer or block(forward(default_client(), asked, _body_of(environ)))
        status = f"{answer.status} {responses.get(answer.status, 'Unknown')}"
        start_response(status, list(answer.headers.items()))
        return block_each(answer.body)

    return application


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


def _body_of(environ: dict[str, Any]) -> bytes:
    length, limit = environ.get("CONTENT_LENGTH", ""), BODY_BYTES_MAX + 1
    unknown = limit if environ.get("wsgi.input_terminated") else 0
    size = min(int(length), limit) if length.isdecimal() else unknown
    return bytes(environ["wsgi.input"].read(size))
