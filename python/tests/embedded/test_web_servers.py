import json
import re
import shutil
import socket
from pathlib import Path
from urllib.parse import urlencode

import psycopg
import pytest

from .program import http, is_listening, processes, the_server, until

EXAMPLE = Path(__file__).parents[3] / "examples/django"
GUNICORN = ["-m", "gunicorn", "--bind=127.0.0.1:0", "--workers=2", "--threads=4"]
PORT = r"http://127.0.0.1:(\d+)"
TASKS = """
import os
from batonq import *

@task
def talk() -> None:
    current_job().stream("words").write(os.getpid())
    current_job().sleep("5m")

OPTIONS = {"database_url": os.environ["APP_DATABASE"], "tasks": [talk]}
"""
WSGI = """
from wsgiref.util import shift_path_info

embed_baton(**OPTIONS)
dashboard = wsgi_dashboard(authorize=lambda it: it.get("HTTP_COOKIE") == "staff" or "truthy")

def application(environ, start_response):
    shift_path_info(environ)
    return dashboard(environ, start_response)
"""
ASGI = """
from contextlib import asynccontextmanager
from starlette.applications import Starlette

@asynccontextmanager
async def lifespan(app):
    async with aembed_baton(**OPTIONS):
        yield

async def is_staff(scope):
    return (b"cookie", b"staff") in scope["headers"]

application = Starlette(lifespan=lifespan)
application.mount("/baton", asgi_dashboard(authorize=is_staff))
"""


def use_dashboard(port):
    """Returns the process that has run a job."""

    def post(path, body, **headers):
        own = {"cookie": "staff", "content_type": "application/json", **headers}
        return http(port, f"/baton/api/v1{path}", "POST", json.dumps(body), **own)

    until(lambda: is_listening(port))
    assert http(port, "/baton/api/v1/jobs").status == 403
    assert http(port, "/baton/", cookie="staff").headers["location"] == "/baton/ui/"
    assert post("/jobs", {"task": "talk"}, sec_fetch_site="same-site").status == 403
    assert post("/jobs", {"task": "talk"}, origin="http://other.example").status == 403
    assert b"a/b" in http(port, "/baton/api/v1/tasks/a%2Fb", cookie="staff").read()
    created = post("/jobs", {"task": "talk"}, origin=f"http://127.0.0.1:{port}")
    job = created.headers["location"]
    # The job still runs, so only a proxy that streams can show this event.
    with http(port, f"{job}/streams/words", cookie="staff", accept="text/event-stream") as events:
        event = next(line for line in events if b'"chunk"' in line)
    assert post(f"{job.removeprefix('/baton/api/v1')}/cancel", {}).status == 202
    return json.loads(event.removeprefix(b"data:"))["value"]


@pytest.mark.parametrize("flags", [[], ["--preload"]], ids=["plain", "preload"])
def test_gunicorn_has_one_server_and_runs_jobs_in_its_workers(
    database, start, tmp_path, monkeypatch, flags
):
    monkeypatch.setenv("APP_DATABASE", database)
    (tmp_path / "app.py").write_text(TASKS + WSGI)
    gunicorn = start(*GUNICORN, "--timeout=120", "--no-control-socket", *flags, "app")

    assert use_dashboard(gunicorn.expect(PORT)[1]) != gunicorn.pid
    until(lambda: len(processes(tmp_path, "batonq.link")) == 2)
    the_server(tmp_path)
    gunicorn.terminate()
    gunicorn.finish()


def test_uvicorn_reloads_with_one_server(database, start, tmp_path, monkeypatch):
    monkeypatch.setenv("APP_DATABASE", database)
    (tmp_path / "app.py").write_text(TASKS + ASGI)
    uvicorn = start("-m", "uvicorn", "--port=0", "--reload", "app:application")
    port = uvicorn.expect(PORT)[1]
    uvicorn.expect("startup complete")
    before = use_dashboard(port)

    (tmp_path / "app.py").touch()
    uvicorn.expect("startup complete")

    assert use_dashboard(port) != before
    the_server(tmp_path)
    uvicorn.terminate()
    assert "Traceback" not in uvicorn.finish()


def log_in(port):
    token = "x" * 32
    form = urlencode({"username": "ada", "password": "secret", "csrfmiddlewaretoken": token})
    headers = {"cookie": f"csrftoken={token}", "content_type": "application/x-www-form-urlencoded"}
    response = http(port, "/admin/login/", "POST", form, **headers)
    return re.search(r"sessionid=\w+", str(response.headers))[0]


def test_the_django_example(database, start, tmp_path, monkeypatch):
    shutil.copytree(EXAMPLE, tmp_path, dirs_exist_ok=True)
    for name, value in psycopg.conninfo.conninfo_to_dict(database).items():
        monkeypatch.setenv("PGDATABASE" if name == "dbname" else f"PG{name.upper()}", value)
    start("manage.py", "migrate").finish()
    with psycopg.connect(database) as connection:
        assert connection.execute("select to_regnamespace('baton')").fetchone() == (None,)
    code = "User.objects.create_user('ada', password='secret', is_staff=True); import batonq; "
    shell = start("manage.py", "shell", "-c", code + "batonq.default_client(); input('held\\n')")
    shell.expect("held")
    server = the_server(tmp_path)
    assert not processes(tmp_path, "batonq.link")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    site = start("manage.py", "runserver", str(port))
    site.expect("Quit the server")

    assert http(port, "/orders/unicorn", "POST").status == 400
    assert http(port, "/orders/tea", "POST").read() == b"Receipt for tea"
    assert http(port, "/admin/baton/").headers["location"].startswith("/admin/login/")
    assert http(port, "/admin/baton/api/v1/jobs").status == 403
    jobs = json.load(http(port, "/admin/baton/api/v1/jobs", cookie=log_in(port)))["items"]
    assert [job["state"] for job in jobs] == ["succeeded"]
    assert not processes(tmp_path, "relay")
    code = f"""
from batonq import default_client
from django.db import connection, transaction
with transaction.atomic():
    order = dict(order_id=Order.objects.get().id)
    job = default_client().enqueue({jobs[0]["task"]!r}, order, tx=connection)
print(job.result())"""
    start("manage.py", "shell", "-c", code).expect("Receipt for tea")

    tasks = tmp_path / "shop/tasks.py"
    tasks.write_text(tasks.read_text().replace("Receipt", "Bill"))
    site.expect("Quit the server")
    assert http(port, "/orders/tea", "POST").read() == b"Bill for tea"
    assert the_server(tmp_path) == server
    shell.kill()
