"""Clients, workers and relays reach a server by one rule. All sockets here are on loopback."""

import base64
import socket
import socketserver
from contextlib import contextmanager, suppress
from queue import Queue
from threading import Thread
from urllib.parse import quote, urlsplit

import pytest

from batonq import BatonError, Client, Worker, __version__, task
from batonq.outbox import OUTBOX_SQL, Outbox, Relay

from .samples import echo
from .test_tls import KEY, secure_url  # noqa: F401

# Loopback, but not by the rule that exempts it from a proxy.
FAR = "[::ffff:127.0.0.1]"
ID = "01a2ca5c-0088-7000-802f-75d8c2b88f89"


@pytest.fixture(autouse=True)
def no_proxy_of_the_machine(monkeypatch):
    for name in (
        "grpc_proxy",
        "https_proxy",
        "http_proxy",
        "all_proxy",
        "no_proxy",
        "no_grpc_proxy",
    ):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)


@contextmanager
def serving(answer):
    """`answer` gets a socket, and the first line and the headers of its request."""

    class Handler(socketserver.StreamRequestHandler):
        rbufsize = 0

        def handle(self):
            first, headers = self.rfile.readline().decode(), {}
            while line := self.rfile.readline().decode().strip():
                name, _, value = line.partition(": ")
                headers[name.lower()] = value
            answer(self.request, first, headers)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        server.daemon_threads = True
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield f"127.0.0.1:{server.server_address[1]}"
        server.shutdown()


def accepting(agents, cuts=0):
    """A server whose bodies have no length. It breaks off the first `cuts`."""
    body = f'{{"id":"{ID}","isDuplicate":false}}'.encode()

    def answer(near, first, headers):
        agents.append(headers["user-agent"])
        near.recv(int(headers["content-length"]), socket.MSG_WAITALL)
        sent = body[:20] if len(agents) <= cuts else body
        near.sendall(b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n" + sent)

    return answer


def pump(source, sink):
    with suppress(OSError):
        while data := source.recv(65_536):
            sink.sendall(data)
    with suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


class Tunnels:
    """A CONNECT proxy. Only it can reach the server at `url` and `address`."""

    def __init__(self, baton, closed):
        http, grpc = f"127.0.0.1:{closed[0]}", f"{FAR}:{closed[1]}"
        self.url, self.address = f"http://{http}", grpc
        self.ports = {http: urlsplit(baton.url).port, grpc: int(baton.address.rpartition(":")[2])}
        self.login = None
        self.reached = set()

    def answer(self, near, first, headers):
        target = first.split()[1]
        login = self.login and f"Basic {base64.b64encode(self.login.encode()).decode()}"
        if headers.get("proxy-authorization") != login:
            return near.sendall(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
        self.reached.add(target)
        with socket.create_connection(("127.0.0.1", self.ports[target])) as far:
            near.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            Thread(target=pump, args=[far, near], daemon=True).start()
            pump(near, far)


@pytest.fixture
def tunnels(baton):
    with socket.socket() as one, socket.socket() as other:
        for closed in (one, other):
            closed.bind(("127.0.0.1", 0))
        tunnels = Tunnels(baton, [it.getsockname()[1] for it in (one, other)])
        with serving(tunnels.answer) as tunnels.proxy:
            yield tunnels


@pytest.mark.parametrize("password", ["plain", "a:b/c#d? é", "p@ss%41"])
def test_clients_and_workers_tunnel_with_a_login(tunnels, connect, password):
    tunnels.login = f"ada:{password}"
    proxy = f"http://ada:{quote(password, safe='')}@{tunnels.proxy}/"

    with Worker([echo], address=tunnels.address, proxy=proxy):
        assert connect(url=tunnels.url, proxy=proxy).enqueue(echo, "hi").result(60) == "hi"

    assert tunnels.reached == {*tunnels.ports}


def test_a_refused_login_is_named_without_its_password(tunnels):
    client = Client(url=tunnels.url, proxy=f"ada:hunter2@{tunnels.proxy}", connect_timeout=0)

    with pytest.raises(BatonError, match=r"proxy.*407") as raised:
        client.enqueue(echo)

    assert "hunter2" not in str(raised.value)


def test_workers_and_relays_use_the_proxy_of_the_environment(tunnels, database, monkeypatch):
    psycopg = pytest.importorskip("psycopg")
    monkeypatch.setenv("HTTPS_PROXY", tunnels.proxy)
    arrived = Queue()

    @task
    def note(text: str) -> None:
        arrived.put(text)

    with psycopg.connect(database) as connection:
        connection.execute(OUTBOX_SQL)
        Outbox(connection).enqueue(note.prepare("relayed"))

    with Worker([note], address=tunnels.address), Relay(database, address=tunnels.address):
        assert arrived.get(timeout=60) == "relayed"


def test_a_client_uses_the_proxy_of_the_environment(tunnels, connect, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", tunnels.proxy)

    with serving(accepting([])) as address:
        tunnels.ports[tunnels.address] = int(address.rpartition(":")[2])
        assert connect(url=f"http://{tunnels.address}").enqueue("echo").id == ID


def test_loopback_is_reached_without_the_proxy_of_the_environment(tunnels, monkeypatch):
    for name in ("http_proxy", "https_proxy", "BATON_PROXY"):
        monkeypatch.setenv(name, f"http://{tunnels.proxy}")

    with Worker([echo]):
        assert Client().enqueue(echo, "hi").result(60) == "hi"

    assert not tunnels.reached


def test_ssl_cert_file_names_the_authorities(secure_url, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "ca.pem"))

    with Worker([echo], api_key=KEY, tls=True):
        assert Client(url=secure_url, api_key=KEY).enqueue(echo, "hi").result(60) == "hi"


@pytest.mark.parametrize("cuts", [0, 1])
def test_names_itself_and_reads_a_body_that_ends_with_its_connection(connect, cuts):
    agents = []

    with serving(accepting(agents, cuts)) as address:
        assert connect(url=f"http://{address}").enqueue("echo").id == ID

    assert agents == [f"batonq/{__version__}"] * (cuts + 1)
