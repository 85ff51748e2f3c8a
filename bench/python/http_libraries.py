"""CPU time of one submit, with the SDK's own connections and with each library in their place.

It needs `BATON_URL`, and the packages urllib3, httpx and aiohttp.
"""

import asyncio
import statistics
import time

import aiohttp
import httpx
import urllib3

from batonq import task
from batonq.client.http.connection import Response
from batonq.client.http.transport import SUBSTITUTES, Request, Transport

SUBMITS, ROUNDS = 500, 5


@task
def add(x: int, y: int) -> int:
    return x + y


def arguments(transport: Transport, request: Request) -> tuple[str, dict[str, str]]:
    headers = dict(line.split(": ") for line in transport.settings.headers.splitlines())
    url = f"{transport.pool.server.url}/api/v1{request.path}"
    return url, {**headers, "content-type": request.content_type}


def response(body: bytes) -> Response:
    made = Response()
    made.status, made.body = 200, bytearray(body)
    return made


async def main() -> None:
    add.enqueue(0, 0)
    pool, blocking = urllib3.PoolManager(), httpx.Client(trust_env=False)
    awaited, session = httpx.AsyncClient(trust_env=False), aiohttp.ClientSession()

    async def on_urllib3(transport: Transport, request: Request) -> Response:
        url, headers = arguments(transport, request)
        return response(pool.request("POST", url, body=request.body, headers=headers).data)

    async def on_httpx(transport: Transport, request: Request) -> Response:
        url, headers = arguments(transport, request)
        return response(blocking.post(url, content=request.body, headers=headers).content)

    async def on_async_httpx(transport: Transport, request: Request) -> Response:
        url, headers = arguments(transport, request)
        return response((await awaited.post(url, content=request.body, headers=headers)).content)

    async def on_aiohttp(transport: Transport, request: Request) -> Response:
        url, headers = arguments(transport, request)
        async with session.post(url, data=request.body, headers=headers) as answer:
            return response(await answer.read())

    rivals = {
        "blocking, own": [],
        "blocking, urllib3": [on_urllib3],
        "blocking, httpx": [on_httpx],
        "asyncio, own": [],
        "asyncio, aiohttp": [on_aiohttp],
        "asyncio, httpx": [on_async_httpx],
    }
    times: dict[str, list[float]] = {name: [] for name in rivals}
    for _ in range(ROUNDS):
        for name, substitutes in rivals.items():
            SUBSTITUTES[:] = substitutes
            began = time.process_time()
            for x in range(SUBMITS):
                if name.startswith("asyncio"):
                    await add.aenqueue(x, 1)
                else:
                    add.enqueue(x, 1)
            times[name].append((time.process_time() - began) / SUBMITS)
    await session.close()
    for name, seconds in times.items():
        print(f"{name}: {statistics.median(seconds) * 1e6:.0f} µs")


asyncio.run(main())
