import asyncio
import inspect
import os
from contextlib import closing
from urllib.parse import urlencode

import pytest

from batonq import AsyncClient, Client

from .peers import typescript
from .proxy import Proxy


class Awaited:
    """Lets one test cover both clients: each call of the async one runs in a new event loop."""

    def __init__(self, target):
        self._target = target

    def __getattr__(self, name):
        member = getattr(self._target, name)
        if callable(member):
            return lambda *args, **kwargs: _settled(member(*args, **kwargs))
        return _settled(member)


def _settled(value):
    async def collect():
        return [item async for item in value]

    if inspect.iscoroutine(value):
        return _settled(asyncio.run(value))
    if inspect.isasyncgen(value):
        return asyncio.run(collect())
    if isinstance(value, list):
        return [_settled(item) for item in value]
    return Awaited(value) if type(value).__module__ == AsyncClient.__module__ else value


@pytest.fixture(params=["blocking", "asyncio"])
def connect(request):
    if request.param == "blocking":
        return Client
    return lambda **options: Awaited(AsyncClient(**options))


@pytest.fixture
def client(baton, connect):
    with closing(connect()) as client:
        yield client


@pytest.fixture
def proxy(baton):
    with Proxy(baton.url) as proxy:
        yield proxy


@pytest.fixture(scope="session")
def postgres():
    with typescript("postgres") as server:
        yield {
            name: server[name] for name in ("host", "port", "user", "password") if name in server
        }


@pytest.fixture
def database(postgres):
    """The URL of an empty database."""
    psycopg = pytest.importorskip("psycopg")
    name = f"python_{os.urandom(6).hex()}"
    with psycopg.connect(**postgres, dbname="postgres", autocommit=True) as admin:
        admin.execute(f"create database {name} template template0")
        yield f"postgresql:///{name}?{urlencode(postgres)}"
        admin.execute(f"drop database {name} with (force)")
