"""A worker's link runs in another process, and cannot call the function for gateway headers."""

import select
import socket
from contextlib import suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread
from types import SimpleNamespace

import pytest
from clients.peers import until

from batonq import Worker, task
from batonq.worker import runner


@task
def double(number: int) -> int:
    return 2 * number


@pytest.fixture
def gateway(baton):
    """Passes on the WebSocket handshakes that have its current token."""
    state = SimpleNamespace(token="first", refusal_count=0, sockets=[])

    class Login(BaseRequestHandler):
        def handle(self):
            near, head = self.request, self.request.recv(65_536)
            if f"x-token: {state.token}".encode() not in head.lower():
                state.refusal_count += 1
                return near.sendall(b"HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\n\r\n")
            state.sockets.append(near)
            port = int(baton.url.rpartition(":")[2])
            with suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
                far.sendall(head)
                while piece := (source := select.select([near, far], [], [])[0][0]).recv(65_536):
                    (far if source is near else near).sendall(piece)

    with ThreadingTCPServer(("127.0.0.1", 0), Login) as server:
        server.daemon_threads = True
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        state.url = f"http://127.0.0.1:{server.server_address[1]}"
        yield state
        server.shutdown()


def test_a_refused_worker_asks_for_new_headers_without_waiting_for_its_interval(
    baton, gateway, monkeypatch
):
    monkeypatch.setattr(runner, "_TOKEN_INTERVAL_S", 3_600)
    headers = {"X-Token": "first"}
    with Worker([double], address=gateway.url, gateway_headers=lambda: headers):
        gateway.token = "second"
        for one in list(gateway.sockets):
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
        until(lambda: gateway.refusal_count >= 2)

        headers["X-Token"] = "second"

        assert baton.client.enqueue(double, {"number": 21}).result(20) == 42
