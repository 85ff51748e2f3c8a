"""The connection pool of one server. It has no lock, because a fork could copy a held lock."""

import socket
import time
from collections import deque
from collections.abc import Iterator

from ...network import USER_AGENT, proxy_refusal
from ..settings import Server
from .connection import Connection, TlsConnection, seconds_until
from .driver import Driver

IDLE_CONNECTIONS_MAX = 64
# Connecting gives up early enough for the call to try another server.
_CONNECT_SECONDS_MAX = 4


class Pool:
    """Idle connections. Threads can share the pool: a deque's `append` and `pop` are atomic."""

    def __init__(self, server: Server, driver: Driver, proxy: str | None) -> None:
        self.server = server
        self._proxy = proxy
        self._driver = driver
        self._idle: deque[Connection] = deque(maxlen=IDLE_CONNECTIONS_MAX)

    async def take(self, deadline: float) -> Connection:
        """Returns an idle connection or a new one. Raises `OSError`."""
        for connection in self._pop_idle():
            if connection.is_reusable():
                return connection
            connection.close()
        connection = await self._driver.offload(lambda: self._connect(deadline))
        if isinstance(connection, TlsConnection):
            await connection.handshake(deadline)
        return connection

    def give_back(self, connection: Connection) -> None:
        """Keeps a connection whose response was read completely."""
        self._idle.append(connection)

    def close(self) -> None:
        """Closes the idle connections."""
        for connection in self._pop_idle():
            connection.close()

    def _pop_idle(self) -> Iterator[Connection]:
        try:
            while True:
                yield self._idle.pop()
        except IndexError:
            return

    def _connect(self, deadline: float) -> Connection:
        host, tls = self.server.host, self.server.tls
        sock = open_socket(self.server, self._proxy, deadline)
        if tls is None:
            return Connection(sock, self._driver)
        return TlsConnection(sock, self._driver, tls.context(), tls.server_name or host)


def open_socket(server: Server, proxy: str | None, deadline: float) -> socket.socket:
    """Connects to the server, directly or through the proxy. Blocks, and raises `OSError`."""
    seconds = seconds_until(min(deadline, time.monotonic() + _CONNECT_SECONDS_MAX))
    address = server.host, server.port
    if server.socket_path:
        return _connect_unix(server.socket_path, seconds)
    return _tunnel(proxy, address, seconds) if proxy else socket.create_connection(address, seconds)


def _connect_unix(path: str, seconds: float) -> socket.socket:
    sock = socket.socket(socket.AF_UNIX)
    try:
        sock.settimeout(seconds)
        sock.connect(path)
    except OSError:
        sock.close()
        raise
    return sock


def _tunnel(proxy: str, address: tuple[str, int], seconds: float) -> socket.socket:
    """Opens a tunnel through the proxy with HTTP CONNECT, as gRPC does."""
    from base64 import b64encode
    from http.client import HTTPConnection, HTTPException
    from urllib.parse import unquote, urlsplit

    parts, headers = urlsplit(proxy), {"User-Agent": USER_AGENT}
    if parts.username is not None:
        login = unquote(f"{parts.username}:{parts.password or ''}")
        headers["Proxy-Authorization"] = f"Basic {b64encode(login.encode()).decode()}"
    connection = HTTPConnection(parts.hostname or "", parts.port, seconds)
    connection.set_tunnel(*address, headers)
    try:
        connection.connect()
    except (OSError, HTTPException) as error:
        connection.close()
        reason = proxy_refusal(str(error))
        raise ConnectionError(f"through the proxy {parts.hostname}: {reason}") from None
    sock: socket.socket = connection.sock
    return sock
