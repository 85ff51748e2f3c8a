"""A gateway is a reverse proxy with its own login, such as Cloudflare Access. See docs/network.md.

TypeScript has the same rules, and test/conformance/network-cases.json checks both. No message here
quotes a header, because it may be a secret.
"""

import os
import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NoReturn

from .errors import BatonError, refuse

Gateway = str | dict[str, str] | Callable[[], Mapping[str, str]]
"""Text that names a file, fixed headers, or the user's function."""

# What both HTTP and gRPC can carry as text.
_NAME = r"(?!.*-bin$)[a-z0-9_.-]+"
_RESERVED = (
    "connection|host|keep-alive|origin|te|transfer-encoding|upgrade|user-agent"
    "|(baton|content|grpc|sec-websocket)-.*"
)
_last_read: dict[str, dict[str, str]] = {}


def read_gateway(given: object) -> Gateway:
    """The option `gateway_headers`, or `BATON_GATEWAY_HEADERS`. Raises `invalid_argument`."""
    if given is None:
        given = os.environ.get("BATON_GATEWAY_HEADERS", "")
    if callable(given):
        return given
    if not isinstance(given, str):
        return _checked(given)
    headers = _headers_of_text(given)
    if not re.search(r"^\s*@", given, re.MULTILINE):
        return headers
    _last_read[given] = headers
    return given


def current_headers(gateway: Gateway) -> dict[str, str]:
    """Returns the headers with lower-case names. May block on a file or on the user's function."""
    if isinstance(gateway, dict):
        return dict(gateway)
    if callable(gateway):
        return _checked(gateway())
    try:
        _last_read[gateway] = _headers_of_text(gateway)
    except BatonError:
        # While a file is replaced, it can be missing or empty. Its last token is then still valid.
        if gateway not in _last_read:
            raise
    return _last_read[gateway]


def with_credential(headers: dict[str, str], credential: str | None) -> dict[str, str]:
    """The gateway's headers together with Baton's credential.

    If the gateway needs `authorization` for itself, the credential moves to `x-api-key`, where the
    word `Bearer` tells the server to ignore the gateway's header.
    """
    if not credential:
        return headers
    name = "x-api-key" if "authorization" in headers else "authorization"
    if name in headers:
        _refuse("cannot set both authorization and x-api-key: Baton needs one")
    return {**headers, name: f"Bearer {credential}"}


def gateway_cause(status: int, location: str | None = None) -> str | None:
    """The likely cause of a response that is not Baton's. None: it does not suggest a gateway."""
    remedy = "give the gateway current credentials in BATON_GATEWAY_HEADERS or its option"
    if 300 <= status < 400:
        # The URL of a login page can have a token in its query, fragment or path parameters.
        page = re.sub(r"//[^/]*@", "//", re.split("[?#;]", location or "another page")[0])
        return f"it redirects to {page}; if that is a login page, {remedy}"
    return {
        200: f"if this is a login page, {remedy}",
        401: f"a gateway before Baton asks for a login; {remedy}",
        403: f"a gateway or firewall before Baton denies access; check its rules, or {remedy}",
        407: "a proxy asks for a login; put its user and password into BATON_PROXY",
    }.get(status)


def _headers_of_text(text: str) -> dict[str, str]:
    """Each line is `Name: value`, or `@` and the path of a file with such lines."""
    lines: list[str] = []
    for line in _lines_of(text):
        lines += _lines_of_file(line[1:]) if line.startswith("@") else [line]
    if not all(":" in line for line in lines):
        _refuse("must be lines of the form Name: value")
    return _checked(dict(line.split(":", 1) for line in lines))


def _lines_of_file(file: str) -> list[str]:
    try:
        lines = _lines_of(Path(file).read_text("utf-8-sig", "replace"))
    except OSError:
        _refuse(f"name a file that cannot be read: {file}")
    if not lines:
        _refuse(f"name a file that is empty: {file}")
    return lines


def _lines_of(text: str) -> list[str]:
    return [line.strip() for line in text.split("\n") if line.strip()]


def _checked(given: object) -> dict[str, str]:
    if not isinstance(given, Mapping):
        _refuse("must be a dictionary of names and values, and cannot be async")
    headers = {}
    for written, value in given.items():
        name = str(written).strip().lower()
        if not re.fullmatch(_NAME, name):
            _refuse("must have names of letters, digits and _ - . only")
        if re.fullmatch(_RESERVED, name):
            _refuse(f"cannot set {name}, which Baton sets")
        if not isinstance(value, str) or not re.fullmatch("[ -~]+", value.strip()):
            _refuse("must have values of printable ASCII that are not empty")
        headers[name] = value.strip()
    return headers


def _refuse(problem: str) -> NoReturn:
    refuse(f"the gateway headers {problem}")
