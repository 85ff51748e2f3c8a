"""Requests with retries and failover. Each must be safe to repeat: it reads, or it has an id."""

import json
import math
import time
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Literal, NamedTuple

from ...backoff import backoff
from ...errors import BatonError
from ...gateway import current_headers, gateway_cause, with_credential
from ...network import RANDOM, Routes
from ...started_by import started_by
from ...tracing import trace_parent
from ..guards import refuse_in_function
from ..settings import Settings
from .connection import Response
from .driver import Driver
from .outage_wait import waits_out
from .pool import Pool

# After an error with one of these codes, the request may still have been committed.
_LOST = {"connection_failed", "deadline_exceeded", "unavailable", "request_timeout"}
TRANSIENT = _LOST | {"resource_exhausted", "query_timed_out", "internal"}
_CODE_BY_PROXY_STATUS = {
    401: "unauthenticated",
    403: "permission_denied",
    408: "request_timeout",
    413: "payload_too_large",
    429: "resource_exhausted",
}
# The timeout of the first try, which doubles after each timeout. A response can be lost while the
# connection stays open, so one try must not use up the whole call's time.
_RESPONSE_SECONDS = 10
_UPLOAD_BYTES_PER_SECOND_MIN = 1_000_000
# Retries stop after this time. The server remembers a request id for 15 minutes, and a retry after
# that would take effect a second time.
_REPEAT_SECONDS_MAX = 300


class Request(NamedTuple):
    """A request below `/api/v1`."""

    method: Literal["GET", "POST", "PUT", "DELETE"]
    path: str
    body: bytes = b""
    content_type: str = "application/json"
    headers: str = ""
    """Extra header lines, each ending in CRLF."""
    wait_seconds: float = 0
    """For a long poll: how long the server may wait before it responds."""
    is_repeatable: bool = True
    """False: once a server may have received it, it is not sent again."""


SUBSTITUTES: list[Callable[["Transport", Request], Awaitable[Response]]] = []
"""Fake servers, as in eager mode. If there is any, the last one answers all requests."""


class Transport:
    """Stays with one server until it fails, and then moves to the next."""

    def __init__(self, settings: Settings, driver: Driver) -> None:
        self.settings = settings
        self.driver = driver
        self._pools = Routes(
            Pool(server, driver, settings.proxy_of(server)) for server in settings.servers
        )

    @property
    def pool(self) -> Pool:
        return self._pools.current

    async def send(self, request: Request, deadline: float = math.inf) -> Response:
        """Returns a successful response, or raises.

        If a write may have been committed, the error's details have `mayHaveHappened`.
        """
        refuse_in_function()
        if SUBSTITUTES:
            return await SUBSTITUTES[-1](self, request)
        # A wait for a result has its own deadline, and its own rule for outages.
        may_wait = not (self.settings.has_own_timeouts or request.wait_seconds)
        may_wait &= deadline == math.inf
        seconds = self.settings.timeout_seconds + request.wait_seconds
        deadline = min(deadline, time.monotonic() + seconds)
        # A long poll skips the concurrency limit, or it could block the call that it waits for.
        async with nullcontext() if request.wait_seconds else self.driver.turn():
            return await self._repeat(request, deadline, may_wait)

    async def _repeat(self, request: Request, deadline: float, may_wait: bool) -> Response:
        started_at = time.time()  # The wall clock also counts a suspension of the machine.
        connect_deadline = min(deadline, time.monotonic() + self.settings.connect_timeout_seconds)
        try_seconds = min(self.settings.timeout_seconds / 3, _RESPONSE_SECONDS)
        try_seconds += len(request.body) / _UPLOAD_BYTES_PER_SECOND_MIN
        is_in_doubt, failures = False, 0
        while True:
            pool, connection = self.pool, None
            try_deadline = min(deadline, time.monotonic() + try_seconds + request.wait_seconds)
            try:
                message = await self.message(pool, request)
                connection = await pool.take(try_deadline)
                try:
                    response = await connection.request(message, try_deadline)
                    await connection.read_all(response, try_deadline)
                except BaseException:
                    connection.close()
                    raise
                if response.keeps_alive:
                    pool.give_back(connection)
                checked(pool, response)
                return response
            except (OSError, BatonError) as cause:
                error = self.note_failure(pool, cause)
            is_in_doubt |= connection is not None and error.code in _LOST
            try_seconds *= 2 if error.code == "deadline_exceeded" else 1
            failures += 1
            delay = 0 if failures < len(self._pools) else backoff_seconds(failures)
            codes, until = (TRANSIENT, deadline) if is_in_doubt else (_LOST, connect_deadline)
            goes_on = error.code in codes and time.monotonic() + delay < until
            if not goes_on and may_wait and _is_outage(error) and waits_out(error):
                deadline = connect_deadline = time.monotonic() + self.settings.timeout_seconds
                goes_on = True
            if goes_on and (request.is_repeatable or not is_in_doubt):
                await self.driver.sleep(delay)
                if abs(time.time() - started_at) < _REPEAT_SECONDS_MAX:
                    continue
            raise in_doubt(error) if is_in_doubt and request.method != "GET" else error

    async def message(self, pool: Pool, request: Request) -> bytes:
        """Returns the request as it is sent to this server."""
        settings, server = self.settings, pool.server
        head = (
            f"{request.method} {server.prefix}/api/v1{request.path} HTTP/1.1\r\n"
            f"host: {server.authority}\r\n{settings.headers}{request.headers}"
        )
        head += "".join(f"{name}: {value}\r\n" for name, value in (await self.identity()).items())
        if request.method == "POST" and (parent := trace_parent()):
            head += f"traceparent: {parent}\r\n"
        if request.method == "POST" and (starter := started_by()):
            head += f"baton-started-by: {starter}\r\n"
        if request.body:
            head += f"content-type: {request.content_type}\r\n"
            head += f"content-length: {len(request.body)}\r\n"
        return f"{head}\r\n".encode() + request.body

    async def gateway_headers(self) -> dict[str, str]:
        gateway = self.settings.gateway
        if isinstance(gateway, dict):
            return gateway
        return await self.driver.offload(lambda: current_headers(gateway))

    async def identity(self) -> dict[str, str]:
        """Returns the headers that authenticate the caller to the gateway and to Baton."""
        given = self.settings.credential
        credential = await self.driver.offload(given) if callable(given) else given
        return with_credential(await self.gateway_headers(), credential)

    def note_failure(self, pool: Pool, cause: OSError | BatonError) -> BatonError:
        """Returns the error to report. If the server seems down, fails over to the next one."""
        if isinstance(cause, BatonError):
            error = cause
        else:
            code = "deadline_exceeded" if isinstance(cause, TimeoutError) else "connection_failed"
            error = BatonError(code, f"the request to Baton at {pool.server.url} failed: {cause}")
        if error.code in _LOST:
            # The pool's other connections may be dead too, and each would cost a timeout.
            pool.close()
            self._pools.leave(pool)
        return error

    def close(self) -> None:
        """Closes the idle connections."""
        for pool in self._pools.all():
            pool.close()


def _is_outage(error: BatonError) -> bool:
    """Whether Baton is down, slow or overloaded."""
    is_slow = error.code == "query_timed_out" or error.details.get("isOverloaded") is True
    return is_slow or error.code in _LOST


def checked(pool: Pool, response: Response) -> Response:
    """Returns a successful response, or raises its error.

    A redirect is an error, because following it could drop a POST.
    """
    status, content_type = response.status, response.content_type
    is_data = content_type in (b"application/json", b"application/octet-stream")
    if status == 204 or (status < 300 and is_data):
        return response
    if content_type == b"application/problem+json":
        raise problem_of(response.body)
    location = dict(response.headers).get(b"location", b"").decode("latin-1")
    cause = gateway_cause(status, location) or "check the url and your proxy"
    raise BatonError(
        _CODE_BY_PROXY_STATUS.get(status, "unavailable" if status >= 500 else "route_not_found"),
        f"{pool.server.url} answered with the status {status}, but not as Baton does; {cause}",
        {"status": status},
    )


def problem_of(text: bytes | bytearray) -> BatonError:
    """Reads a problem document (RFC 9457)."""
    try:
        problem = json.loads(text)
        return BatonError(problem["code"], problem["detail"], problem.get("details") or {})
    except ValueError, LookupError, TypeError:
        return BatonError("connection_failed", f"expected an error of Baton, got {text[:200]!r}")


def in_doubt(error: BatonError) -> BatonError:
    """Returns the error of a change that may have been committed."""
    return BatonError(error.code, error.message, {**error.details, "mayHaveHappened": True})


def backoff_seconds(failures: int) -> float:
    """Exponential with jitter, so that clients do not all return at once after a restart."""
    return backoff(failures, 0.05, 2) * RANDOM.uniform(0.5, 1)
