"""The dashboard as an ASGI application."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import aclosing
from typing import Any

from ..client import default_async_client
from .proxy import BODY_BYTES_MAX, Answer, Asked, forward, refusal


def asgi_dashboard(
    *, authorize: Callable[[Any], bool | Awaitable[bool]]
) -> Callable[[Any, Any, Any], Awaitable[None]]:
    """Shows the default client's server below `root_path`.

    `authorize` gets the scope of each request. Only True admits it, with the client's rights.
    """

    async def application(scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        asked, verdict = _asked_of(scope), authorize(scope)
        if refused := refusal(asked, await verdict if inspect.isawaitable(verdict) else verdict):
            await _send(refused, send)
        elif (body := await _body_of(receive)) is not None:
            answer = await forward(default_async_client(), asked, body)
            await _until_disconnect(_send(answer, send), receive)

    return application


def _asked_of(scope: Any) -> Asked:
    prefix = scope.get("root_path", "").encode()
    path, raw_path = scope["path"].encode().removeprefix(prefix), scope.get("raw_path") or b""
    headers = {name.decode().lower(): value.decode("latin-1") for name, value in scope["headers"]}
    return Asked(scope["method"], prefix, path, raw_path, scope["query_string"], headers)


async def _body_of(receive: Any) -> bytes | None:
    """None if the caller has left."""
    body = bytearray()
    while (message := await receive())["type"] == "http.request":
        body += message.get("body", b"")
        if not message.get("more_body") or len(body) > BODY_BYTES_MAX:
            return bytes(body)
    return None


async def _send(answer: Answer, send: Any) -> None:
    headers = [(name.encode(), value.encode("latin-1")) for name, value in answer.headers.items()]
    await send({"type": "http.response.start", "status": answer.status, "headers": headers})
    async with aclosing(answer.body) as chunks:
        async for chunk in chunks:
            await send({"type": "http.response.body", "body": chunk, "more_body": True})
    await send({"type": "http.response.body"})


async def _until_disconnect(sending: Awaitable[None], receive: Any) -> None:
    """Web servers discard what is sent after a disconnect, so a stream would never end."""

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
