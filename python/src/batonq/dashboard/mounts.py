"""Decides which requests the dashboard and the public mount admit, and with which credentials."""

import re
from collections.abc import Callable

from ..errors import refuse
from .paths import encoded_path, public_route_of, respelled
from .proxy import Answer, Asked, Destination, problem, redirect

Decision = Answer | Destination


def to_dashboard(asked: Asked, verdict: object) -> Decision:
    """Routes a request to any part of the HTTP API, with the application's permissions.

    `verdict` is what `authorize` has returned.
    """
    if (path := encoded_path(asked.prefix, asked.path, asked.raw_path)) is None:
        return _ambiguous(asked)
    # Exactly True: a redirect to the login page and a coroutine are truthy too.
    if verdict is not True:
        return problem(403, "permission_denied", "The application does not let you use Baton.")
    if _is_forged(asked):
        return problem(403, "origin_not_allowed", "Pages of other origins cannot change anything.")
    if path in ("", "/"):
        return redirect(f"{asked.encoded_prefix}/ui/{asked.search}")
    route = public_route_of(asked.method, path)
    # Approvals keep the application's credentials here, so that it can be a step's approver.
    return Destination(path, None if route == "approval" else route)


def public_mount(dashboard_path: str | None) -> Callable[[Asked], Decision]:
    """Returns the router of the public routes, which never get the application's permissions."""
    if dashboard_path is not None and not re.fullmatch(r"(?a)(/[\w.~%-]+)+/?", dashboard_path):
        refuse('dashboard_path must be a path such as "/admin/baton"')

    def decide(asked: Asked) -> Decision:
        if (path := encoded_path(asked.prefix, asked.path, asked.raw_path)) is None:
            return _ambiguous(asked)
        dashboard = (dashboard_path or asked.encoded_prefix).rstrip("/")
        if dashboard != asked.encoded_prefix and asked.method == "GET" and path.startswith("/ui/"):
            return redirect(dashboard + path + asked.search)
        if route := public_route_of(asked.method, path):
            return Destination(path, route)
        return problem(404, "route_not_found", "This mount of Baton does not serve this path.")

    return decide


def _is_forged(asked: Asked) -> bool:
    """Detects CSRF: browsers send the login cookie also with requests from other origins."""
    site, origin, host = map(asked.headers.get, ("sec-fetch-site", "origin", "host"))
    if asked.method in ("GET", "HEAD", "OPTIONS"):
        return False
    if site is not None:
        return site != "same-origin"
    return origin not in (None, f"http://{host}", f"https://{host}")


def _ambiguous(asked: Asked) -> Answer:
    if plain := respelled(asked.path, asked.raw_path):
        return redirect(asked.encoded_prefix + plain + asked.search, 307)
    advice = "Remove dot segments, doubled slashes, backslashes and needless escapes."
    return problem(400, "invalid_argument", f"The path is ambiguous. {advice}")
