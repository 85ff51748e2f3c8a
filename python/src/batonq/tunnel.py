"""gRPC in a WebSocket. grpcio takes no custom transport, so it connects to a private socket."""

import asyncio
import os
import ssl
import time
from contextlib import closing, suppress
from functools import cache
from tempfile import TemporaryDirectory
from threading import Thread

from wsproto import ConnectionType, WSConnection, events
from wsproto.utilities import ProtocolError

from .client.http.pool import open_socket
from .client.settings import server_of
from .client.tls import Tls
from .gateway import Gateway, current_headers, gateway_cause
from .network import USER_AGENT

_HANDSHAKE_SECONDS_MAX = 10
_READ_BYTES = 256 * 1024
# A socket's whole path is limited to 104 bytes on macOS.
_FOLDER_CHARACTERS_MAX = 70


@cache
def _loop(_pid: int) -> asyncio.AbstractEventLoop:
    """Returns this process's tunnel loop, which has a thread because relays have no event loop."""
    loop = asyncio.SelectorEventLoop()
    Thread(target=loop.run_forever, name="baton-tunnel", daemon=True).start()
    return loop


class Tunnel:
    """Forwards a local Unix socket to the server's WebSocket. Raises `invalid_argument`."""

    def __init__(
        self,
        url: str,
        namespace: str,
        tls: dict[str, str] | None,
        proxy: str | None,
        gateway: Gateway,
    ) -> None:
        self.failure: str | None = None
        """Why the latest connection failed. gRPC itself sees only that its socket was closed."""
        self._server = server_of(url, None if tls is None else Tls(tls))
        self._namespace, self._proxy, self._gateway = namespace, proxy, gateway
        is_long = len(os.environ.get("TMPDIR", "")) > _FOLDER_CHARACTERS_MAX
        self._folder = TemporaryDirectory(prefix="baton-", dir="/tmp" if is_long else None)
        self.path = f"{self._folder.name}/grpc"
        self._tasks: set[asyncio.Task[None]] = set()
        listening = asyncio.start_unix_server(self._accept, self.path)
        self._listener = asyncio.run_coroutine_threadsafe(listening, _loop(os.getpid())).result()

    def remove(self) -> None:
        self._folder.cleanup()

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._serve(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            try:
                remote = await asyncio.wait_for(self._open(), _HANDSHAKE_SECONDS_MAX)
            except (TimeoutError, OSError, ProtocolError) as error:
                self.failure = f"cannot reach Baton at {self._server.url}: {_reason_of(error)}"
                return
            self.failure = None
            with closing(remote.writer), suppress(OSError, ProtocolError):
                sending = asyncio.create_task(remote.send_from(reader))
                try:
                    await remote.receive_into(writer)
                finally:
                    sending.cancel()

    async def _open(self) -> "_WebSocket":
        server, tls = self._server, self._server.tls
        try:
            gateway = await asyncio.to_thread(current_headers, self._gateway)
        except Exception as error:
            raise ConnectionError(f"cannot get the gateway headers: {error}") from None
        # A proxy that routes by namespace cannot see the headers of the calls inside the WebSocket.
        headers = {**gateway, "user-agent": USER_AGENT, "baton-namespace": self._namespace}
        deadline = time.monotonic() + _HANDSHAKE_SECONDS_MAX
        streams = await asyncio.open_connection(
            sock=await asyncio.to_thread(open_socket, server, self._proxy, deadline),
            ssl=tls.context() if tls else None,
            server_hostname=(tls.server_name or server.host) if tls else None,
        )
        remote = _WebSocket(*streams)
        try:
            await remote.upgrade(server.authority, f"{server.prefix}/api/v1/grpc", headers)
        except BaseException:
            remote.writer.close()
            raise
        return remote


class _WebSocket:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self.writer = reader, writer
        self._protocol = WSConnection(ConnectionType.CLIENT)
        self._events = self._protocol.events()

    async def upgrade(self, host: str, path: str, headers: dict[str, str]) -> None:
        encoded = [(name.encode(), value.encode()) for name, value in headers.items()]
        self._send(events.Request(host, path, extra_headers=encoded))
        if isinstance(answer := await self._next(), events.RejectConnection):
            raise ConnectionError(_refusal_of(answer))

    async def send_from(self, local: asyncio.StreamReader) -> None:
        with closing(self.writer), suppress(OSError, ProtocolError):
            while data := await local.read(_READ_BYTES):
                self._send(events.BytesMessage(data))
                await self.writer.drain()
            self._send(events.CloseConnection(1000))

    async def receive_into(self, local: asyncio.StreamWriter) -> None:
        while not isinstance(event := await self._next(), events.CloseConnection):
            if isinstance(event, events.Ping):
                self._send(event.response())
            elif isinstance(event, events.BytesMessage):
                local.write(event.data)
                await local.drain()

    def _send(self, event: events.Event) -> None:
        self.writer.write(self._protocol.send(event))

    async def _next(self) -> events.Event:
        while (event := next(self._events, None)) is None:
            if not (data := await self._reader.read(_READ_BYTES)):
                raise ConnectionError("the connection was closed")
            self._protocol.receive_data(data)
            self._events = self._protocol.events()
        return event


def _refusal_of(answer: events.RejectConnection) -> str:
    status = answer.status_code
    headers = {name.lower(): value.decode("latin-1") for name, value in answer.headers}
    if told := headers.get(b"baton-refusal"):
        return f"the server refused the WebSocket: {told}"
    if status >= 500 or status in (408, 429):
        return f"HTTP {status}: no server is ready behind this URL"
    cause = gateway_cause(status, headers.get(b"location"))
    cause = cause or "check its scheme and path"
    return f"HTTP {status} in place of a WebSocket; {cause}"


def _reason_of(error: Exception) -> str:
    if isinstance(error, ProtocolError):
        return "this port does not speak HTTP. For the gRPC port, write host:port without a scheme"
    if isinstance(error, ssl.SSLError) and error.reason == "WRONG_VERSION_NUMBER":
        return "the server does not use TLS, but this client does"
    return str(error) or "the WebSocket handshake timed out"
