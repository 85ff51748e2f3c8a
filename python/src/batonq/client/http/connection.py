"""One HTTP/1.1 connection. llhttp parses its responses; every failure is an `OSError`."""

import json
import os
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from socket import AF_INET, AF_INET6, IPPROTO_TCP, SHUT_RDWR, TCP_NODELAY, socket

from httptools import HttpParserError, HttpParserUpgrade, HttpResponseParser

from .driver import RECEIVE_BYTES, Driver

# Servers keep an idle connection for 72 s, and many proxies for 60 s.
_IDLE_SECONDS_MAX = 50
# The size limit of a response or a server-sent event. Larger values are fetched in parts.
BODY_BYTES_MAX = 256 * 1024 * 1024


class _Closed(ConnectionError):
    pass


class Response:
    """What has arrived of a response. The parser calls the `on_` methods."""

    def __init__(self) -> None:
        self.status = 0
        self.content_type = b""
        self.headers: list[tuple[bytes, bytes]] = []
        self.body = bytearray()
        self.is_complete = False
        self.keeps_alive = False
        self.is_framed = False
        self.parser = HttpResponseParser(self)

    def on_header(self, name: bytes, value: bytes) -> None:
        name = name.lower()
        self.headers.append((name, value))
        if name == b"content-type":
            self.content_type = value.partition(b";")[0].strip().lower()
        self.is_framed |= name in (b"content-length", b"transfer-encoding")

    def on_headers_complete(self) -> None:
        status = self.parser.get_status_code()
        self.status = status if status >= 200 else 0  # Another response follows a 1xx.
        self.keeps_alive = self.parser.should_keep_alive()

    def on_body(self, body: bytes) -> None:
        self.body += body

    def on_message_complete(self) -> None:
        self.is_complete = self.status != 0


class Connection:
    """A connection that one caller uses at a time. Deadlines are values of `time.monotonic`."""

    def __init__(self, sock: socket, driver: Driver) -> None:
        self._socket = sock
        self._driver = driver
        self._pid = os.getpid()
        self._used_at = time.monotonic()
        sock.setblocking(False)
        if sock.family in (AF_INET, AF_INET6):
            sock.setsockopt(IPPROTO_TCP, TCP_NODELAY, 1)

    def is_reusable(self) -> bool:
        """Whether this process has opened it, and the server has been silent since its last use."""
        if self._pid != os.getpid() or time.monotonic() - self._used_at > _IDLE_SECONDS_MAX:
            return False
        try:
            self._socket.setblocking(False)
            self._socket.recv(1)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    async def request(self, message: bytes, deadline: float) -> Response:
        """Sends a request, and waits for the headers of its response."""
        self._used_at = time.monotonic()
        await self.send(message, deadline)
        return await self.response(deadline)

    async def response(self, deadline: float) -> Response:
        """Waits for the headers of the response to what was sent."""
        response = Response()
        while not response.status:
            await self.read_more(response, deadline)
        return response

    async def read_more(self, response: Response, deadline: float) -> None:
        """Waits for the next bytes of an incomplete response."""
        try:
            response.parser.feed_data(await self._receive(deadline))
        except _Closed:
            if not response.status or response.is_framed or _is_cut(response):
                raise
            response.is_complete = True  # RFC 9112 §6.3
        except HttpParserError, HttpParserUpgrade:
            raise ConnectionError("the response is not HTTP/1.1; is this the gRPC port?") from None
        if len(response.body) > BODY_BYTES_MAX:
            raise ConnectionError(f"the response has more than {BODY_BYTES_MAX} bytes")
        if response.is_complete:
            # The parser and the response refer to each other, which would keep the body in memory
            # until the next garbage collection.
            del response.parser

    async def read_all(self, response: Response, deadline: float) -> None:
        """Waits for the rest of a response."""
        while not response.is_complete:
            await self.read_more(response, deadline)

    def interrupt(self) -> None:
        """Makes a pending read or write on the connection fail. Any thread may call it."""
        with suppress(OSError):
            self._socket.shutdown(SHUT_RDWR)

    def close(self) -> None:
        """Closes the socket. A forked child only detaches it: the descriptor may be reused."""
        if self._pid == os.getpid():
            self._socket.close()
        else:
            self._socket.detach()

    __del__ = close

    async def send(self, data: bytes, deadline: float) -> None:
        await self._driver.send(self._socket, data, seconds_until(deadline))

    async def _receive(self, deadline: float) -> bytes:
        return _unless_closed(await self._driver.receive(self._socket, seconds_until(deadline)))


class TlsConnection(Connection):
    """TLS over memory buffers, because the socket methods of asyncio refuse an `SSLSocket`."""

    def __init__(self, sock: socket, driver: Driver, context: ssl.SSLContext, name: str) -> None:
        super().__init__(sock, driver)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=name)

    async def handshake(self, deadline: float) -> None:
        """Verifies the server."""
        await self._pump(self._tls.do_handshake, deadline)

    async def send(self, data: bytes, deadline: float) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._tls.write(rest) :]
        await self._flush(deadline)

    async def _receive(self, deadline: float) -> bytes:
        return _unless_closed(await self._pump(lambda: self._tls.read(RECEIVE_BYTES), deadline))

    async def _pump[T](self, step: Callable[[], T], deadline: float) -> T:
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                await self._flush(deadline)
                self._incoming.write(await super()._receive(deadline))

    async def _flush(self, deadline: float) -> None:
        if self._outgoing.pending:
            await super().send(self._outgoing.read(), deadline)


def seconds_until(deadline: float) -> float:
    """Returns the seconds until the deadline. Raises `TimeoutError` if it has passed."""
    seconds = deadline - time.monotonic()
    if seconds <= 0:
        raise TimeoutError("timed out")
    return seconds


def _is_cut(response: Response) -> bool:
    """Whether a body without a length is truncated. Only invalid JSON can reveal that."""
    try:
        if response.content_type == b"application/json":
            json.loads(response.body)
    except ValueError:
        return True
    return False


def _unless_closed(data: bytes) -> bytes:
    if not data:
        raise _Closed("the server closed the connection")
    return data
