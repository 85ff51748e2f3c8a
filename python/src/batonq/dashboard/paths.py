"""Which paths a mount serves.

A path is forwarded as it came, redirected or refused, because the application's guards have seen
only the original. TypeScript has the same rules, and test/conformance/mount-cases.json checks both.
"""

import re
from urllib.parse import quote, unquote_to_bytes

IN_PATHS = "/:@!$&'()*+,;="
# Escaped letters, digits and so on. The server reads /%61pi as /api, but a guard may not.
_NEEDLESS_ESCAPE = re.compile(rb"%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f)", re.IGNORECASE)
# Routers interpret these forms differently, so a guard and the server could see different paths.
_AMBIGUOUS = re.compile(
    rb"[^!-~]|[\\#]|//"
    rb"|%(?![\da-f]{2})"
    rb"|/\.(?:/|$)"
    rb"|(?:/|%2f|%5c)\.\.(?:[/;]|%2f|%5c|$)|" + _NEEDLESS_ESCAPE.pattern,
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
    # Only the raw path distinguishes an escaped slash inside a name from a separator.
    if b"%2f" not in raw.lower():
        encoded = quote(path, IN_PATHS)
        return None if _AMBIGUOUS.search(encoded.encode()) else encoded
    below = _as_sent(path, raw)
    return None if below is None else quote(below, f"{IN_PATHS}%")


def respelled(path: bytes, raw_path: bytes) -> str | None:
    """Returns the canonical form of an ambiguous path, or None.

    Callers redirect to it, so that the application's guards check the new path too.
    """
    sent = _as_sent(path, raw_path.partition(b"?")[0] or quote(path, IN_PATHS).encode()) or b""
    decoded = _NEEDLESS_ESCAPE.sub(lambda escape: unquote_to_bytes(escape[0]), sent)
    # Within the API, // is an empty name: without it, /queues//pause would name the queue "pause".
    plain = re.sub(b"/+" if re.match(b"/+(ui|docs)/", decoded) else b"^/+", b"/", decoded)
    return None if plain == sent or _AMBIGUOUS.search(plain) else plain.decode()


def _as_sent(path: bytes, raw: bytes) -> bytes | None:
    """The end of the raw path that decodes to `path`."""
    segment_count = max(path.count(b"/") - raw.lower().count(b"%2f"), 0)
    below = b"/".join([b"", *raw.rsplit(b"/", segment_count)[1:]])
    return below if unquote_to_bytes(below) == path else None


def public_route_of(method: str, path: str) -> str | None:
    """`webhook`, `approval` or `live`, for an encoded path below the mount."""
    match = _PUBLIC_ROUTES.fullmatch(f"{method} {path}")
    return match.lastgroup if match else None
