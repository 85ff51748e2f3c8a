"""The tests share one worker, whose program has Sentry and OpenTelemetry."""

import json
import os
import re
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import monitored_tasks as tasks
import pytest
from clients.peers import noted, typescript, until
from opentelemetry.sdk.trace import TracerProvider

from batonq import Client, JobFailedError, RunFailedError, default_client, secret
from batonq.client.api import body_of
from batonq.client.http import transport
from batonq.client.http.driver import block
from batonq.testing import Baton

HERE = Path(__file__).parent


@pytest.fixture(scope="module", autouse=True)
def worker(_baton_server, tmp_path_factory):
    command = [sys.executable, "-m", "batonq", "worker", "monitored_tasks", "--metrics-port=0"]
    command += ["--around=monitored_tasks.restore_request"]
    with closing(Baton(_baton_server())), pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("monitored"))
        own = {"IS_MONITORED": "yes", "PYTHONPATH": f"{HERE}{os.pathsep}{HERE.parent}"}
        with subprocess.Popen(command, env={**os.environ, **own}) as process:
            try:
                until(lambda: logged("connected to"))
                yield process
            finally:
                process.kill()


@pytest.fixture
def trace():
    """The id of the trace in which the test runs."""
    with TracerProvider().get_tracer("test").start_as_current_span("request") as span:
        yield f"{span.get_span_context().trace_id:032x}"


def logged(pattern):
    return re.search(pattern, "\n".join(one["text"] for one in noted("log")))


def span(name, trace):
    return until(lambda: noted("spans", name=name, trace=trace))[-1]


def event_of(job):
    """The log has a failure after Sentry."""
    with pytest.raises(JobFailedError):
        job.result(60)
    until(lambda: noted("log", job=job.id, level="ERROR"))
    [event] = noted("events", job=job.id)
    return event


def get(path, method="GET"):
    request = Request(f"http://{logged('probes on (.*)')[1]}{path}", method=method)
    try:
        with build_opener(ProxyHandler({})).open(request) as response:
            return response.status, response.read().decode()
    except HTTPError as error:
        with error:
            return error.code, ""


@pytest.mark.parametrize("task", [tasks.decline, tasks.decline_apart], ids=lambda it: it.name)
def test_the_last_failure_of_a_job_is_one_event_in_its_trace(task, trace):
    jobs = [task.enqueue(text) for text in ("one", "two")]

    for job, text in zip(jobs, ("one", "two"), strict=True):
        event = event_of(job)
        error = event["exception"]["values"][-1]
        assert (error["type"], error["value"]) == ("ValueError", f"declined {text}")
        assert error["stacktrace"]["frames"][-1]["function"] == "_decline"
        assert event["tags"]["baton.task"] == task.name
        assert event["contexts"]["trace"]["trace_id"] == trace
        assert set(re.findall(r"crumb of ([\da-f-]{36})", json.dumps(event))) == {job.id}
        assert [one["level"] for one in noted("log", job=job.id)] == ["WARNING", "ERROR"]
    until(lambda: len(noted("spans", trace=trace, status="ERROR")) == 4)


def test_jobs_without_a_trace_share_none():
    events = [event_of(tasks.decline.enqueue("it")) for _ in range(2)]

    assert len({event["contexts"]["trace"]["trace_id"] for event in events}) == 2


@pytest.mark.parametrize(
    ("task", "text"), [(tasks.crash, "exited with code 3"), (tasks.dawdle, "timeout")]
)
def test_a_crash_and_a_timeout_are_events(task, text):
    assert text in event_of(task.enqueue())["exception"]["values"][-1]["value"]


def test_a_failed_function_is_an_event_and_its_step_has_the_error(trace):
    with pytest.raises(RunFailedError):
        tasks.give_up.start().result(60)

    step = span("step reserve", trace)
    assert (step["status"], step["events"][0]["exception.message"]) == ("ERROR", "no stock")
    until(lambda: logged("give_up.* failed: .*no stock"))
    assert sum("no stock" in str(one["exception"]) for one in noted("events")) == 1


@pytest.mark.parametrize("task", [tasks.decline, tasks.decline_apart], ids=lambda it: it.name)
def test_no_report_has_the_secret_of_a_job(task, trace):
    value = os.urandom(12).hex()
    request = transport.Request("PUT", "/secrets/key", body_of({"value": value, "tasks": []}))
    block(default_client()._api.call(request))

    event_of(task.enqueue(secret("key")))

    until(lambda: len(noted("spans", trace=trace, status="ERROR")) == 2)
    for file in ("events", "spans", "log"):
        assert value not in Path(file).read_text()


def test_the_frames_of_baton_do_not_show_the_input():
    password = os.urandom(12).hex()

    assert password not in json.dumps(event_of(tasks.log_in.enqueue(password)))


def test_the_spans_of_an_isolated_task_are_in_that_of_its_job(trace):
    tasks.greet_apart.enqueue().result(60)

    assert span("inner", trace)["parent"] == span("run greet_apart", trace)["id"]


def test_a_trace_goes_through_typescript_and_back(trace):
    with typescript("traced"):
        between = default_client().enqueue("forward", "greet").result(60)

    assert span("run greet", trace)["parent"] == between


def test_middleware_passes_the_id_of_a_request_on():
    def tag_request(job):
        if job.name == "crash":
            raise PermissionError(job.kind)
        job.options["tags"].append(f"request:for {job.name}")

    with Client(before_enqueue=tag_request) as client:
        for task in (tasks.greet, tasks.greet_later, tasks.greet_apart):
            assert client.enqueue(task, {}).result(60) == f"for {task.name}"
        with pytest.raises(PermissionError, match="job"):
            client.enqueue(tasks.crash, {})
    assert tasks.greet.enqueue().result(60) == ""
    assert tasks.greet_in_step.start().result(60) == "of a step"


def test_metrics_count_the_jobs_and_have_those_of_the_program():
    def count():
        return re.search(r'jobs_total{status="succeeded",type="hold"} (.*)', get("/metrics")[1])[1]

    assert count() == "0.0"
    tasks.hold.enqueue()
    until(Path("held").exists)
    assert "baton_worker_jobs_active 1.0" in get("/metrics")[1]
    Path("held").unlink()

    until(lambda: count() == "1.0")
    assert "greetings_total" in get("/metrics")[1]


def test_a_draining_worker_is_alive_but_not_ready(worker):
    """It ends the worker, so it is the last."""
    assert [get(path)[0] for path in ("/health", "/ready", "/")] == [200, 200, 404]
    assert get("/ready", "HEAD") == (200, "")
    tasks.hold.enqueue()
    until(Path("held").exists)

    worker.terminate()

    until(lambda: get("/ready")[0] == 503)
    assert get("/health")[0] == 200
    Path("held").unlink()
    assert worker.wait() == 0
