"""Which paths a mount serves.

A path is forwarded as it came, or refused. It is never normalized: the application's guards have
seen the original. TypeScript has the same rules, and test/conformance/mount-cases.json checks both.
"""

import re
from urllib.parse import quote, unquote_to_bytes

IN_PATHS = "/:@!$&'()*+,;="
# Routers differ in what they make of these.
_AMBIGUOUS = re.compile(
    rb"[^!-~]|[\\#]|//"
    rb"|%(?![\da-f]{2})"
    # Needless escapes. The server reads /%61pi as /api, and a guard may not.
    rb"|%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f)"
    rb"|/\.(?:/|$)"
    rb"|(?:/|%2f|%5c)\.\.(?:[/;]|%2f|%5c|$)",
    re.IGNORECASE,
)
# The routes that authenticate each request themselves.
_PUBLIC_ROUTES = re.compile(
    "(?P<webhook>POST /webhooks/[^/]+/[^/]+)"
    "|(?P<approval>(?:GET|POST) /approvals/[^/]+)"
    "|(?P<live>(?:GET|POST|OPTIONS) /api/v1/live/(?:messages(?:/ask)?|state|streams(?:/[^/]+)?))"
)


def encoded_path(prefix: bytes, path: bytes, raw_path: bytes) -> str | None:
    """The decoded `path` below `prefix`, as the server gets it. None if it is ambiguous."""
    raw = raw_path.partition(b"?")[0].removeprefix(quote(prefix.rstrip(b"/")).encode())
    if path[:1] not in (b"", b"/") or _AMBIGUOUS.search(raw):
        return None
    # Only the raw path tells a slash in a name from one between names.
    in_names = raw.lower().count(b"%2f")
    if not in_names:
        encoded = quote(path, IN_PATHS)
        return None if _AMBIGUOUS.search(encoded.encode()) else encoded
    below = b"/".join([b"", *raw.rsplit(b"/", max(path.count(b"/") - in_names, 0))[1:]])
    return quote(below, f"{IN_PATHS}%") if unquote_to_bytes(below) == path else None


def public_route_of(method: str, path: str) -> str | None:
    """`webhook`, `approval` or `live`, for an encoded path below the mount."""
    match = _PUBLIC_ROUTES.fullmatch(f"{method} {path}")
    return match.lastgroup if match else None
