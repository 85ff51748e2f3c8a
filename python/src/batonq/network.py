"""How clients, workers and relays reach a server: proxies, certificate authorities and a name.

See docs/network.md. TypeScript has the same rules, and test/conformance/network-cases.json checks
both.
"""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from random import SystemRandom
from typing import TYPE_CHECKING

from . import __version__
from .errors import refuse

if TYPE_CHECKING:
    from ssl import SSLContext


USER_AGENT = f"batonq/{__version__}"

_LOOPBACK = r"(.+\.)?localhost|127(\.\d+){3}|::1"
# Independent of the program's seed, and of the parent's state after a fork.
RANDOM = SystemRandom()


class Routes[T]:
    """One route for each server. They are tried in turn, from a random one."""

    def __init__(self, routes: Iterable[T]) -> None:
        self._routes = list(dict.fromkeys(routes))
        self.current = RANDOM.choice(self._routes)

    def __len__(self) -> int:
        return len(self._routes)

    def all(self) -> list[T]:
        return list(self._routes)

    def after(self, last: T) -> list[T]:
        """All routes in turn, with this one at the end."""
        start = self._routes.index(last) + 1
        return self._routes[start:] + self._routes[:start]

    def leave(self, failed: T) -> None:
        if self.current == failed:
            self.current = self.after(failed)[0]


def read_proxy(given: object) -> str | bool | None:
    """Checks the option `proxy`, or else `BATON_PROXY`. None: the variables decide."""
    if given is None or given == "auto":
        _named_proxy(os.environ.get("BATON_PROXY") or "auto")
        return None
    return _named_proxy(given)


def proxy_for(address: str, option: str | bool | None) -> str | None:
    """The proxy for a URL or for gRPC's `host:port`. None: the connection is direct."""
    if option is False or address.startswith("unix:/"):
        return None
    from urllib.parse import urlsplit

    # Like other gRPC clients, Baton takes `https_proxy` for a gRPC port.
    server = urlsplit(address if "://" in address else f"https://{address}")
    host = (server.hostname or "").rstrip(".")
    # Proxy variables also reach local workers, but a remote proxy cannot connect to loopback.
    if option is None and re.fullmatch(_LOOPBACK, host):
        return None
    from urllib.request import getproxies_environment, proxy_bypass

    # Only the environment counts: reading the settings of macOS crashes a forked process.
    variables = getproxies_environment()
    proxy = option or _named_proxy(os.environ.get("BATON_PROXY") or "auto")
    if proxy is None:
        proxy = _proxy_url(variables.get(server.scheme, ""))
    if not isinstance(proxy, str):
        return None
    port = server.port or (80 if server.scheme == "http" else 443)
    return None if "no" in variables and proxy_bypass(f"{host}:{port}") else proxy


def _named_proxy(given: object) -> str | bool | None:
    if given == "auto":
        return None
    if given is False or given == "false":
        return False
    if not isinstance(given, str) or not (url := _proxy_url(given)):
        # The message does not quote the URL, which may contain a password.
        refuse(
            'proxy must be False, "auto" or a URL such as http://proxy.example.com:3128, with a '
            "percent-encoded password; https and socks proxies are not supported"
        )
    return url


def _proxy_url(text: str) -> str | None:
    from urllib.parse import urlsplit

    url = text.strip() if "://" in text else f"http://{text.strip()}"
    with suppress(ValueError):
        parts = urlsplit(url)
        if parts.scheme == "http" and parts.hostname:
            return f"http://{parts.netloc.removesuffix(':')}" + ("" if parts.port else ":80")
    return None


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
    """Returns the system's certificate authorities as PEM for gRPC, or None if there are none."""
    import ssl
    from pathlib import Path

    context = trusting_context(None)
    # OpenSSL loads the certificates in this folder lazily, so `get_ca_certs` would miss them.
    for folder in filter(None, [ssl.get_default_verify_paths().capath]):
        for file in Path(folder).glob("????????.[0-9]"):
            with suppress(OSError):
                context.load_verify_locations(file)
    found = [ssl.DER_cert_to_PEM_cert(one).encode() for one in context.get_ca_certs(True)]
    # That list omits a self-signed certificate that is no authority.
    with suppress(OSError):
        found.append(Path(os.environ.get("SSL_CERT_FILE", "")).read_bytes())
    return b"".join(found) or None
