"""Other programs and observers for the tests."""

import json
import os
import shlex
import subprocess
import time
from base64 import b64encode
from contextlib import contextmanager
from pathlib import Path

from batonq.client.http.driver import block

ROOT = Path(__file__).parents[3]
KEYS = f"new:{b64encode(bytes(range(32))).decode()},a:{b64encode(bytes(32)).decode()}"


@contextmanager
def typescript(*args):
    """Yields what peer-program.ts prints when it is ready."""
    node = shlex.split(os.environ["BATON_TEST_COMMAND"])[:-1]
    command = [*node, ROOT / "test/python/peer-program.ts", *args]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield json.loads(process.stdout.readline())


def until(condition):
    """Polls until the condition is true, and returns its value."""
    deadline = time.monotonic() + 120
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition is still false"
        time.sleep(0.02)
    return value


def listed(baton, collection="jobs"):
    query = "?limit=1000&includePayloads=true" if collection == "jobs" else ""
    return block(baton.client._api.get(f"/{collection}{query}"))["items"]


def note(file, **facts):
    """One write, so that processes can share the file."""
    with open(file, "ab", buffering=0) as lines:
        lines.write(json.dumps(facts).encode() + b"\n")


def noted(file, **facts):
    """The notes that have these facts."""
    lines = Path(file).read_text().split("\n")[:-1] if Path(file).exists() else []
    return [one for one in map(json.loads, lines) if facts.items() <= one.items()]


def record_telemetry():
    """Starts Sentry and OpenTelemetry with their defaults. They note in `events` and `spans`."""
    import sentry_sdk
    from opentelemetry import trace
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor, SpanExporter

    class Transport(sentry_sdk.Transport):
        def capture_envelope(self, envelope):
            if event := envelope.get_event():
                note("events", job=event.get("tags", {}).get("baton.job_id"), **event)

    class Exporter(SpanExporter):
        def export(self, spans):
            for one in spans:
                note(
                    "spans",
                    name=one.name,
                    trace=f"{one.context.trace_id:032x}",
                    id=f"{one.context.span_id:016x}",
                    parent=one.parent and f"{one.parent.span_id:016x}",
                    status=one.status.status_code.name,
                    events=[dict(event.attributes) for event in one.events],
                )

    sentry_sdk.init("http://key@127.0.0.1/1", transport=Transport)
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(Exporter()))
    trace.set_tracer_provider(provider)
