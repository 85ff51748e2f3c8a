"""The HTTP port of a worker: probes, and Prometheus metrics named as in the TypeScript SDK."""

import threading
from collections.abc import Callable, Iterable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socket import AF_INET, AF_INET6
from typing import NamedTuple

from prometheus_client import (
    CONTENT_TYPE_LATEST,
    REGISTRY,
    CollectorRegistry,
    Gauge,
    Histogram,
    generate_latest,
)
from prometheus_client import Counter as CounterMetric

_BLOCKED_S_MAX = 60
_DURATION_BOUNDS = (0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1_800, 3_600)


class Reading(NamedTuple):
    running_count: int = 0
    is_connected: bool = False
    is_draining: bool = False
    blocked_s: float = 0


class Monitoring:
    """Serves from a thread until `close()`. Raises `OSError` if the port is taken."""

    def __init__(
        self,
        address: tuple[str, int],
        tasks: Iterable[str],
        slots: int,
        read: Callable[[], Reading],
    ) -> None:
        self._read = read
        self._registry = own = CollectorRegistry()

        def counter(name: str, text: str, *labels: str) -> CounterMetric:
            return CounterMetric(f"baton_worker_{name}", text, labels, registry=own)

        def gauge(name: str, text: str, value: Callable[[], float]) -> None:
            Gauge(f"baton_worker_{name}", text, registry=own).set_function(value)

        self._jobs = counter("jobs", "Finished attempts, by task and outcome.", "type", "status")
        self._seconds = Histogram(
            "baton_worker_job_duration_seconds",
            "Handler duration, by task.",
            ["type"],
            registry=own,
            buckets=_DURATION_BOUNDS,
        )
        self.contacts = counter("contacts", "Acknowledged heartbeats.")
        self.connection_losses = counter("connection_losses", "Connections that ended.")
        self.lease_losses = counter("lease_losses", "Lease expiries with running jobs.")
        gauge("jobs_active", "Handlers that run.", lambda: read().running_count)
        gauge("slots", "Maximum number of concurrent handlers.", lambda: slots)
        gauge("is_connected", "1 while connected to a server.", lambda: read().is_connected)
        # Export each counter at 0 first, because Prometheus sees no increase in a first sample.
        for task in tasks:
            for kind in ("succeeded", "retry", "failed"):
                self._jobs.labels(task, kind)
        self._server = _server_of(address, self._answer)
        self.port = self._server.server_port
        threading.Thread(target=self._server.serve_forever, name="baton-http", daemon=True).start()

    def count(self, task: str, kind: str, seconds: float) -> None:
        self._jobs.labels(task, kind).inc()
        self._seconds.labels(task).observe(seconds)

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def _answer(self, path: str) -> tuple[int, bytes]:
        state = self._read()
        if path == "/metrics":
            # The program's own metrics are in the default registry.
            return 200, generate_latest(self._registry) + generate_latest(REGISTRY)
        if path not in ("/health", "/ready"):
            return 404, b"The paths are /metrics, /health and /ready.\n"
        if state.blocked_s > _BLOCKED_S_MAX:
            return 503, b"The event loop is blocked.\n"
        if path == "/ready" and (state.is_draining or not state.is_connected):
            return 503, b"The worker takes no jobs.\n"
        return 200, b"ok\n"


def _server_of(
    address: tuple[str, int], answer: Callable[[str], tuple[int, bytes]]
) -> ThreadingHTTPServer:
    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_GET(self) -> None:
            path = self.path.partition("?")[0]
            status, body = answer(path)
            self.send_response(status)
            self.send_header(
                "content-type", CONTENT_TYPE_LATEST if path == "/metrics" else "text/plain"
            )
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body)

        do_HEAD = do_GET

        def log_message(self, *_: object) -> None:
            pass

    class Server(ThreadingHTTPServer):
        address_family = AF_INET6 if ":" in address[0] else AF_INET

    return Server(address, Handler)
