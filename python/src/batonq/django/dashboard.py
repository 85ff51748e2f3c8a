"""The dashboard as a view."""

from collections.abc import Callable
from typing import Any

from asgiref.sync import async_to_sync
from django.db import connections, transaction
from django.http import HttpResponseBase, StreamingHttpResponse
from django.urls import URLPattern, re_path
from django.views.decorators.csrf import csrf_exempt

from ..client import default_async_client, default_client
from ..client.http.driver import block, block_each
from ..dashboard.proxy import BODY_BYTES_MAX, Asked, forward, refusal
from ..dashboard.wsgi import raw_path_of


def dashboard_urls(
    *, authorize: Callable[[Any], bool], login_url: str | None = None
) -> list[URLPattern]:
    """For `include`. `authorize` gets each request, and only True admits it.

    A browser that is refused and not logged in goes to `login_url`. Default: `LOGIN_URL`.
    """

    @csrf_exempt  # The dashboard has no token of Django. The proxy checks the origin.
    def view(request: Any, path: str) -> HttpResponseBase:
        verdict = authorize(request)
        is_anonymous = hasattr(request, "user") and not request.user.is_authenticated
        if verdict is not True and is_anonymous and not path.startswith("api/"):
            from django.contrib.auth.views import redirect_to_login

            return redirect_to_login(request.get_full_path(), login_url)
        return _respond(request, _asked_of(request, path), verdict)

    for alias in connections:
        view = transaction.non_atomic_requests(alias)(view)
    return [re_path(r"^(?P<path>.*)$", view)]


def _respond(request: Any, asked: Asked, verdict: object) -> HttpResponseBase:
    # Django buffers a stream that is not of its web server's kind.
    is_async = hasattr(request, "scope")
    if not (answer := refusal(asked, verdict)):
        body = request.read(BODY_BYTES_MAX + 1)
        if is_async:
            answer = async_to_sync(forward)(default_async_client(), asked, body)
        else:
            answer = block(forward(default_client(), asked, body))
    chunks = answer.body if is_async else block_each(answer.body)
    return StreamingHttpResponse(chunks, status=answer.status, headers=answer.headers)


def _asked_of(request: Any, path: str) -> Asked:
    return Asked(
        request.method,
        request.path.removesuffix(path).encode(),
        f"/{path}".encode(),
        getattr(request, "scope", {}).get("raw_path") or raw_path_of(request.META),
        request.META.get("QUERY_STRING", "").encode(),
        {name.lower(): value for name, value in request.headers.items()},
    )
