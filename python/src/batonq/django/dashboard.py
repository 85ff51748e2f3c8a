"""The dashboard and the public routes as views."""

from collections.abc import Callable
from typing import Any

from asgiref.sync import async_to_sync
from django.db import connections, transaction
from django.http import HttpResponseBase, StreamingHttpResponse
from django.urls import URLPattern, re_path
from django.views.decorators.csrf import csrf_exempt

from ..client import default_async_client, default_client
from ..client.http.driver import block, block_each
from ..dashboard.mounts import Decision, public_mount, to_dashboard
from ..dashboard.proxy import CHUNK_BYTES, Answer, Asked, forward
from ..dashboard.wsgi import raw_path_of


def dashboard_urls(
    *, authorize: Callable[[Any], bool], login_url: str | None = None
) -> list[URLPattern]:
    """Returns the dashboard's URLs for `include`. Only True from `authorize` admits a request.

    A browser that is refused and not logged in goes to `login_url`. Default: `LOGIN_URL`.
    """

    @csrf_exempt  # The dashboard has no CSRF token. The proxy checks the origin instead.
    def view(request: Any, path: str) -> HttpResponseBase:
        verdict = authorize(request)
        is_anonymous = hasattr(request, "user") and not request.user.is_authenticated
        if verdict is not True and is_anonymous and not path.startswith("api/"):
            from django.contrib.auth.views import redirect_to_login

            return redirect_to_login(request.get_full_path(), login_url)
        asked = _asked_of(request, path)
        return _respond(request, asked, to_dashboard(asked, verdict))

    return _urls_of(view)


def public_urls(*, dashboard_path: str | None = None) -> list[URLPattern]:
    """Serves webhooks, approval links and run tokens, without the rights of the default client.

    Links to pages of the dashboard, as in notifications, are redirected to `dashboard_path`.
    """
    decide = public_mount(dashboard_path)

    @csrf_exempt  # These routes take no cookie.
    def view(request: Any, path: str) -> HttpResponseBase:
        asked = _asked_of(request, path)
        return _respond(request, asked, decide(asked))

    # Opts out of LoginRequiredMiddleware. The decorator for that needs Django 5.1.
    vars(view)["login_required"] = False
    return _urls_of(view)


def _urls_of(view: Callable[..., HttpResponseBase]) -> list[URLPattern]:
    for alias in connections:
        view = transaction.non_atomic_requests(alias)(view)
    return [re_path(r"^(?P<path>.*)$", view)]


def _respond(request: Any, asked: Asked, decision: Decision) -> HttpResponseBase:
    async def read() -> bytes:
        return bytes(request.read(CHUNK_BYTES))

    # Django buffers a sync stream under ASGI and an async stream under WSGI, so match the server.
    is_async = hasattr(request, "scope")
    if isinstance(decision, Answer):
        answer = decision
    elif is_async:
        answer = async_to_sync(forward)(default_async_client(), asked, decision, read)
    else:
        answer = block(forward(default_client(), asked, decision, read))
    chunks = answer.body if is_async else block_each(answer.body)
    return StreamingHttpResponse(chunks, status=answer.status, headers=answer.headers)


def _asked_of(request: Any, path: str) -> Asked:
    prefix = request.path.removesuffix(path)
    # If the URLs are included at "baton" without a slash, /batonapi matches too, and bypasses a
    # guard on /baton/. Such a path gets no leading slash here, so it is refused.
    below = f"/{path}" if prefix.endswith("/") else path
    return Asked(
        request.method,
        prefix.encode(),
        below.encode(),
        getattr(request, "scope", {}).get("raw_path") or raw_path_of(request.META),
        request.META.get("QUERY_STRING", "").encode(),
        {name.lower(): value for name, value in request.headers.items()},
    )
