"""The dashboard and the public routes as ASGI applications."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import aclosing, suppress
from typing import Any

from ..client import default_async_client
from .mounts import Decision, public_mount, to_dashboard
from .proxy import Answer, Asked, Read, forward


class _Disconnected(Exception):
    pass


def asgi_dashboard(
    *, authorize: Callable[[Any], bool | Awaitable[bool]]
) -> Callable[[Any, Any, Any], Awaitable[None]]:
    """Returns an ASGI app that serves the dashboard of the default client's server at `root_path`.

    `authorize` gets the scope of each request. Only True admits the request, which then has the
    client's permissions.
    """

    async def application(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        asked, verdict = _asked_of(scope), authorize(scope)
        verdict = await verdict if inspect.isawaitable(verdict) else verdict
        await _respond(asked, to_dashboard(asked, verdict), receive, send)

    return application


def asgi_public_routes(
    *, dashboard_path: str | None = None
) -> Callable[[Any, Any, Any], Awaitable[None]]:
    """Serves webhooks, approval links and run tokens, without the rights of the default client.

    Links to pages of the dashboard, as in notifications, are redirected to `dashboard_path`.
    """
    decide = public_mount(dashboard_path)

    async def application(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] == "http":
            asked = _asked_of(scope)
            await _respond(asked, decide(asked), receive, send)

    return application


async def _respond(asked: Asked, decision: Decision, receive: Any, send: Any) -> None:
    if isinstance(decision, Answer):
        return await _send(decision, send)
    with suppress(_Disconnected):
        answer = await forward(default_async_client(), asked, decision, _reader(receive))
        await _until_disconnect(_send(answer, send), receive)


def _asked_of(scope: Any) -> Asked:
    root, whole = scope.get("root_path", "").rstrip("/"), scope["path"]
    # A proxy has removed an application's own root_path, and not every web server puts it back.
    starts = (root, root.removeprefix(scope.get("app_root_path", "")))
    start = next((one for one in starts if f"{whole}/".startswith(f"{one}/")), "")
    prefix, path = root.encode(), whole.removeprefix(start).encode()
    raw_path = scope.get("raw_path") or b""
    headers = {name.decode().lower(): value.decode("latin-1") for name, value in scope["headers"]}
    return Asked(scope["method"], prefix, path, raw_path, scope["query_string"], headers)


def _reader(receive: Any) -> Read:
    has_more = True

    async def read() -> bytes:
        nonlocal has_more
        while has_more:
            if (message := await receive())["type"] != "http.request":
                raise _Disconnected
            has_more = message.get("more_body", False)
            if chunk := message.get("body"):
                return bytes(chunk)
        return b""

    return read


async def _send(answer: Answer, send: Any) -> None:
    headers = [(name.encode(), value.encode("latin-1")) for name, value in answer.headers.items()]
    await send({"type": "http.response.start", "status": answer.status, "headers": headers})
    async with aclosing(answer.body) as chunks:
        async for chunk in chunks:
            await send({"type": "http.response.body", "body": chunk, "more_body": True})
    await send({"type": "http.response.body"})


async def _until_disconnect(sending: Awaitable[None], receive: Any) -> None:
    """Stops at a disconnect. Web servers ignore later sends, so a stream would never end."""

    async def disconnect() -> None:
        while (await receive())["type"] != "http.disconnect":
            pass

    tasks = [asyncio.ensure_future(one) for one in (sending, disconnect())]
    try:
        for done in (await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED))[0]:
            done.result()
    finally:
        for task in tasks:
            task.cancel()
