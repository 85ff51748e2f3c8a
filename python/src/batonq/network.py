"""How clients, workers and relays reach a server: proxies, certificate authorities and a name.

See docs/network.md. TypeScript has the same rules, and test/conformance/network-cases.json checks
both.
"""

import os
import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from random import SystemRandom
from typing import TYPE_CHECKING, Generic, NamedTuple, TypeVar

from . import __version__
from .errors import refuse

if TYPE_CHECKING:
    from ssl import SSLContext

T = TypeVar("T")

USER_AGENT = f"batonq/{__version__}"

# Like curl, this ignores HTTP_PROXY: in a CGI program, the header `Proxy` of a request sets it.
_PROXY_VARIABLES = (
    *("grpc_proxy", "https_proxy", "HTTPS_PROXY", "http_proxy"),
    *("all_proxy", "ALL_PROXY"),
)
# Independent of the program's seed, and of the parent's state after a fork.
RANDOM = SystemRandom()


class Route(NamedTuple):
    """`server` is an index. Without a `proxy`, the connection is direct."""

    server: int
    proxy: str | None


class Routes(Generic[T]):
    """The ways to some servers, to be tried in turn.

    A proxy of the environment comes after the direct way, since many are only for the internet.
    The way that has reached a server stays: the other one may hang for longer than a lease.
    """

    def __init__(
        self, hosts: Iterable[str], proxy: str | bool | None, make: Callable[[Route], T]
    ) -> None:
        routes = [Route(at, way) for at, host in enumerate(hosts) for way in _ways(host, proxy)]
        self._routes = sorted(routes, key=lambda route: route.proxy is not None)
        self._made = {route: make(route) for route in routes}
        first = [one for one in self._routes if bool(one.proxy) == bool(self._routes[0].proxy)]
        self._current = RANDOM.choice(first)

    @property
    def current(self) -> T:
        return self._made[self._current]

    def __len__(self) -> int:
        return len(self._routes)

    def all(self) -> list[T]:
        return list(self._made.values())

    def after(self, last: T) -> list[T]:
        """The ways that are still in use, in turn, with this one at the end."""
        made = [self._made[route] for route in self._routes]
        start = made.index(last) + 1 if last in made else 0
        return made[start:] + made[:start]

    def leave(self, failed: T) -> None:
        routes, current = self._routes, self._current
        if self._made[current] == failed:
            self._current = routes[
                (routes.index(current) + 1 if current in routes else 0) % len(routes)
            ]

    def keep(self, reached: T) -> None:
        for own in self._routes if len(self._routes) > 1 else ():
            if self._made[own] == reached:
                self._routes = [it for it in self._routes if it == own or it.server != own.server]


def read_proxy(given: object) -> str | bool | None:
    """The option `proxy`, or `BATON_PROXY`. None: the rule of `Routes`."""
    if given is None or given == "auto":
        given = os.environ.get("BATON_PROXY") or "auto"
    if given == "auto":
        return None
    if given is False or given == "false":
        return False
    if not isinstance(given, str) or not (url := _proxy_url(given)):
        # It is not quoted, because it may have a password.
        refuse(
            'proxy must be False, "auto" or a URL such as http://proxy.example.com:3128, with a '
            "percent-encoded password; https and socks proxies are not supported"
        )
    return url


def _ways(host: str, proxy: str | bool | None) -> list[str | None]:
    named = [proxy] if isinstance(proxy, str) else [os.getenv(it, "") for it in _PROXY_VARIABLES]
    url = next(filter(None, map(_proxy_url, named)), None)
    if proxy is False or url is None or _is_exempt(host.strip("[]."), is_loopback_too=not proxy):
        return [None]
    return [url] if proxy else [None, url]


def _proxy_url(text: str) -> str | None:
    from urllib.parse import urlsplit

    url = text.strip() if "://" in text else f"http://{text.strip()}"
    with suppress(ValueError):
        parts = urlsplit(url)
        if parts.scheme == "http" and parts.hostname:
            return f"http://{parts.netloc.removesuffix(':')}" + ("" if parts.port else ":80")
    return None


def _is_exempt(host: str, *, is_loopback_too: bool) -> bool:
    from ipaddress import ip_address, ip_network

    variables = ("no_grpc_proxy", "no_proxy", "NO_PROXY")
    listed = next(filter(None, map(os.environ.get, variables)), "")
    listed += ",localhost,127.0.0.0/8,::1" * is_loopback_too
    for given in listed.lower().replace(",", " ").split():
        entry = given.strip("*.[]")
        if given == "*" or (entry and f".{host.lower()}".endswith(f".{entry}")):
            return True
        with suppress(ValueError):
            if ip_address(host) in ip_network(entry, strict=False):
                return True
    return False


def proxy_refusal(reason: str) -> str:
    """Adds the cause if `reason`, from http.client or gRPC, has a proxy's answer to CONNECT."""
    found = re.search(r"(?:Tunnel connection failed:|proxy returned response code) (\d{3})", reason)
    if found is None:
        return reason
    status, cause = int(found[1]), "the proxy does not allow CONNECT to this host and port"
    if status in (401, 407):  # Tinyproxy answers a wrong password with 401.
        cause = (
            "the proxy asks for a login; its URL needs the right user and password, "
            "percent-encoded, for Basic authentication"
        )
    return f"HTTP {status}, {'the proxy cannot reach the server' if status >= 500 else cause}"


def trusting_context(ca_file: str | None) -> "SSLContext":
    """Trusts this file alone, or else the system's authorities, as `SSL_CERT_FILE` names them."""
    import ssl

    context = ssl.create_default_context(cafile=ca_file)
    if not ca_file and (of_grpc := os.environ.get("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH")):
        with suppress(OSError):
            context.load_verify_locations(of_grpc)
    return context


def system_authorities() -> bytes | None:
    """The same as PEM, for gRPC. None if the system has none."""
    import ssl
    from pathlib import Path

    context = trusting_context(None)
    # OpenSSL reads these only when it needs one.
    for folder in filter(None, [ssl.get_default_verify_paths().capath]):
        for file in Path(folder).glob("????????.[0-9]"):
            with suppress(OSError):
                context.load_verify_locations(file)
    found = [ssl.DER_cert_to_PEM_cert(one).encode() for one in context.get_ca_certs(True)]
    # That list omits a self-signed certificate that is no authority.
    with suppress(OSError):
        found.append(Path(os.environ.get("SSL_CERT_FILE", "")).read_bytes())
    return b"".join(found) or None
