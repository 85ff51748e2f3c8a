"""The options of a client, and their defaults from the environment."""

import os
import re
from collections.abc import Callable
from typing import NamedTuple

from ..duration import Duration
from ..endpoint import (
    UNIX,
    URL_SCHEMES,
    CallerOptions,
    read_credential,
    read_namespace,
    read_tls_files,
    socket_beside,
)
from ..errors import milliseconds, refuse
from ..gateway import read_gateway
from ..middleware import PendingJob, read_code
from ..network import USER_AGENT, proxy_for, read_proxy
from ..values import VALUES_HEADER, Codec, read_codec
from .tls import Tls

_URL = (
    r"(?:(?P<scheme>https?)://)?"
    r"(?P<authority>(?P<host>(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?|\[[\da-fA-F:.]+\])"
    r"(?::(?P<port>\d{1,5}))?)(?P<prefix>(?:/[\w.~%-]+)*)/?"
)


class ClientOptions(CallerOptions, total=False):
    """Options of `Client`, `AsyncClient` and `configure`. None means absent."""

    url: str | None
    """The server's HTTP URL, or several with commas. Default: `BATON_URL`, or localhost:8080."""
    codec: Codec | str | None
    """Encrypts payloads. Default: `BATON_CODEC_KEYS`."""
    timeout: Duration | None
    """The time limit of one call, retries included. Default: 30 s."""
    connect_timeout: Duration | None
    """How long to retry while no server can be reached. Default: 10 s, enough for a restart."""
    before_enqueue: Callable[[PendingJob], object] | str | None
    """Middleware. It gets each job and run, also for an outbox, and may change its options."""


class Server(NamedTuple):
    url: str
    authority: str
    host: str
    port: int
    prefix: str
    tls: Tls | None
    socket_path: str | None = None


class Settings:
    """Checked options. Raises `invalid_argument`."""

    def __init__(self, options: ClientOptions) -> None:
        names = ClientOptions.__annotations__
        for name in options.keys() - names.keys():
            refuse(f'unknown option "{name}"; the options of a client are {", ".join(names)}')
        urls = options.get("url") or default_url()
        files = read_tls_files(options.get("tls"))
        tls = None if files is None else Tls(files)
        self.servers = [server_of(url.strip(), tls) for url in str(urls).split(",")]
        self.codec = read_codec(options.get("codec"))
        self.timeout_seconds = _seconds("timeout", options.get("timeout"), default=30, ms_min=1)
        self.connect_timeout_seconds = _seconds(
            "connect_timeout", options.get("connect_timeout"), default=10, ms_min=0
        )
        self.has_own_timeouts = (
            options.get("timeout") is not None or options.get("connect_timeout") is not None
        )
        self.namespace = read_namespace(options)
        self.credential = read_credential(options)
        self.proxy = read_proxy(options.get("proxy"))
        is_local = all(server.socket_path for server in self.servers)
        self.gateway = read_gateway({} if is_local else options.get("gateway_headers"))
        self.before_enqueue = read_code("before_enqueue", options.get("before_enqueue"))
        headers = (("baton-namespace", self.namespace), ("user-agent", USER_AGENT), VALUES_HEADER)
        self.headers = "".join(f"{name}: {value}\r\n" for name, value in headers)

    def proxy_of(self, server: Server) -> str | None:
        # The option `url` may be written without its scheme.
        url = f"{'https' if server.tls else 'http'}://{server.authority}"
        return None if server.socket_path else proxy_for(url, self.proxy)


def default_url(address: str | None = None) -> str:
    """Returns `BATON_URL`, or derives the HTTP URL from the servers' gRPC `address`."""
    address = address or os.environ.get("BATON_ADDRESS") or "localhost:9000"
    if url := os.environ.get("BATON_URL") or socket_beside(address, "http"):
        return url
    if address.startswith(URL_SCHEMES):
        return address
    hosts = [one.strip().rpartition(":") for one in address.split(",")]
    if any(port != "9000" for _, _, port in hosts):
        # A guess could send jobs to another installation than the workers use.
        refuse(
            "clients use HTTP, and its port does not follow from BATON_ADDRESS; "
            "set BATON_URL or the option url, or make BATON_ADDRESS a URL, "
            "such as http://localhost:8080"
        )
    return ",".join(f"{host}:8080" for host, _, _ in hosts)


def server_of(url: str, tls: Tls | None) -> Server:
    if url.startswith(UNIX):
        return Server(url, "localhost", "localhost", 0, "", None, url.partition(":")[2])
    parts = re.fullmatch(_URL, url, re.ASCII)
    if parts is None or int(parts["port"] or 0) > 65_535:
        # The message does not quote the URL, which may contain a password.
        refuse("url must be an address such as https://baton.example.com, without user or query")
    if parts["scheme"] == "http" and tls is not None:
        refuse(f"TLS is configured, but the url is {url}; use https, or pass tls=False")
    if parts["scheme"] == "https":
        tls = tls or Tls({})
    port = int(parts["port"] or (443 if tls else 80))
    return Server(url, parts["authority"], parts["host"].strip("[]"), port, parts["prefix"], tls)


def _seconds(name: str, given: Duration | None, *, default: float, ms_min: int) -> float:
    return default if given is None else milliseconds(name, given, ms_min) / 1_000
