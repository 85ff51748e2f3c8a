import asyncio
import hmac
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest

from batonq import asgi_dashboard, current_step, durable
from batonq.client.defaults import configured

from .program import http

HERE = Path(__file__).parent
CASES = json.loads((HERE.parents[2] / "test/conformance/mount-cases.json").read_text())
UVICORN = ["uvicorn", "--port=0", "--no-access-log", f"--app-dir={HERE}"]
GUNICORN = ["gunicorn", "-b127.0.0.1:0", "--threads=4", "--no-control-socket", f"--chdir={HERE}"]


class Echo(BaseHTTPRequestHandler):
    def do_GET(self):
        seen = {
            name: self.headers[name] for name in ("authorization", "cookie") if name in self.headers
        }
        self.send_response_only(200)
        self.send_header("link", "</api/v1/jobs>")
        self.end_headers()
        self.wfile.write(json.dumps({"forwarded": self.path, **seen}).encode())

    do_POST = do_OPTIONS = do_DELETE = do_GET


@pytest.fixture
def echo():
    with ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        Thread(target=server.serve_forever, args=[0.02]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(params=["asgi", "wsgi", "django_asgi", "django_wsgi"])
def serve(request, start):
    server = UVICORN if request.param.endswith("asgi") else GUNICORN
    return lambda: start("-m", *server, f"sites:{request.param}").expect(r"127.0.0.1:(\d+)")[1]


def test_the_shared_cases(echo, serve, monkeypatch):
    monkeypatch.setenv("BATON_URL", echo)
    monkeypatch.setenv("BATON_API_KEY", "application")
    port = serve()

    def outcome(case):
        method, path = case["request"].split()
        sent = {"authorization": case["sent"]} if "sent" in case else {}
        with http(port, path, method, cookie="a=b", **sent) as response:
            if response.status == 307 or (response.status, method) == (302, "GET"):
                return {"location": response.headers["location"]}
            return {} if response.status in (400, 404) else json.load(response)

    for case in CASES:
        expected = {name: case[name] for name in case.keys() - {"request", "sent", "after"}}
        assert outcome(case) == expected, case


@pytest.mark.parametrize(
    ("root", "path"),
    [
        ("/myapp/admin", "/myapp/admin/api/v1/jobs"),
        ("/myapp/admin", "/admin/api/v1/jobs"),  # https://github.com/smithyhq/sqladmin/pull/996
        ("/admin", "/api/v1/jobs"),  # https://github.com/smithyhq/sqladmin/issues/538
        ("/a", "/api/v1/jobs"),
        ("/api", "/api/api/v1/jobs"),
    ],
)
def test_an_asgi_path_may_lack_its_root(echo, root, path):
    scope = {"type": "http", "method": "GET", "headers": [], "query_string": b""}
    scope |= {"root_path": root, "app_root_path": "/myapp", "path": path}
    received, sent = asyncio.Queue(), asyncio.Queue()
    received.put_nowait({"type": "http.request"})

    with configured(url=echo):
        asyncio.run(asgi_dashboard(authorize=lambda _: True)(scope, received.get, sent.put))

    head, *rest = (sent.get_nowait() for _ in range(sent.qsize()))
    assert (b"link", f"<{root}/api/v1/jobs>".encode()) in head["headers"]
    assert json.loads(b"".join(one.get("body", b"") for one in rest))["forwarded"] == "/api/v1/jobs"


@durable
async def measure(ctx) -> None:
    text = await ctx.wait_for("text")
    await ctx.step("count", lambda: current_step().stream("sizes").write(len(text)))
    await ctx.wait_for("end")


def test_pages_and_webhooks_need_no_login(baton, serve):
    baton.worker([measure])
    run, port = measure.start(), serve()

    def call(path, body, method="POST", **headers):
        return http(
            port, path, method, json.dumps(body), content_type="application/json", **headers
        )

    def as_staff(method, path, body):
        response = call(f"/admin/baton/api/v1{path}", body, method, baton_namespace=baton.namespace)
        assert response.status < 300, response.read()
        return json.load(response)

    grant = {"messages": ["text"], "streams": ["sizes"]}
    token = as_staff("POST", f"/runs/{run.id}/tokens", grant)["token"]
    live, message = "/baton/api/v1/live", {"name": "text", "payload": "x" * 900_000}
    for method, shown, status in [("OPTIONS", "", 204), ("POST", "old", 401), ("POST", token, 204)]:
        page = {"origin": "https://page.example", "authorization": f"Bearer {shown}"}
        answer = call(f"{live}/messages", message, method, **page)
        assert (answer.status, answer.headers["access-control-allow-origin"]) == (status, "*")
    with http(port, f"{live}/streams/sizes?token={token}") as events:
        assert b"900000" in next(line for line in events if b'"chunk"' in line)

    as_staff("PUT", "/secrets/signing", {"value": "a key for this test", "tasks": []})
    as_staff("PUT", "/tasks/log", {})
    as_staff("PUT", "/webhooks/push", {"scheme": "github", "secrets": ["signing"], "task": "log"})
    digest = hmac.new(b"a key for this test", json.dumps(message).encode(), "sha256").hexdigest()
    hook = f"/baton/webhooks/{baton.namespace}/push"
    delivery = call(hook, message, x_hub_signature_256=f"sha256={digest}", x_github_delivery="1")
    assert json.load(delivery)["outcome"] == "accepted"
    assert call(hook, "x" * 2**25).status == 413
