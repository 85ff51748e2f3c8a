"""site-program.ts for Uvicorn and Gunicorn."""

import os
import time
from contextlib import asynccontextmanager
from pathlib import Path
from wsgiref.util import shift_path_info

from starlette.applications import Starlette
from starlette.responses import PlainTextResponse

from batonq import aembed_baton, asgi_dashboard, embed_baton, task, wsgi_dashboard


def at_gate(who):
    os.write(1, f"{who} waits\n".encode())
    while not Path("gate").exists():
        time.sleep(0.05)
    return "done"


@task(name="work")
def work() -> str:
    return at_gate("a job")


def late():
    at_gate("a request")
    return work.enqueue().result()


OPTIONS = {"database_url": os.environ.get("APP_DATABASE"), "tasks": [work]}


@asynccontextmanager
async def lifespan(_app):
    async with aembed_baton(**OPTIONS):
        yield


asgi = Starlette(lifespan=lifespan)
asgi.add_route("/late", lambda _: PlainTextResponse(late()))
asgi.mount("/admin/baton", asgi_dashboard(authorize=lambda _: True))


def wsgi():
    embed_baton(**OPTIONS)
    dashboard = wsgi_dashboard(authorize=lambda _: True)

    def application(environ, start_response):
        if shift_path_info(environ) == "late":
            start_response("200 OK", [])
            return [late().encode()]
        shift_path_info(environ)
        return dashboard(environ, start_response)

    return application
