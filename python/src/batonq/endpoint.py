"""Where a server's gRPC port is and who calls it, from options and the environment."""

import os
import re
from collections.abc import Callable, Mapping
from typing import Literal, NamedTuple, TypedDict

from .errors import refuse, shown
from .gateway import Gateway, current_headers, read_gateway, with_credential
from .network import Routes, proxy_for, read_proxy
from .values import VALUES_HEADER

UNIX = "unix:/"
"""The prefix of a Unix socket's address. An embedded server has `grpc` and `http` in one folder."""

URL_SCHEMES = ("http://", "https://")

_ADDRESS = r"unix:/.+|https?://[^@?#\s]+|(?:[\w.-]+|\[[\da-fA-F:.]+\]):\d{1,5}"
_TLS_FILES = ("ca_file", "cert_file", "key_file")


class TlsOptions(TypedDict, total=False):
    """Paths of PEM files. Renewed ones are used for new connections."""

    ca_file: str
    cert_file: str
    key_file: str
    server_name: str


class CallerOptions(TypedDict, total=False):
    """Options that clients, workers and relays share. None means that an option is not set."""

    namespace: str | None
    """Default: `BATON_NAMESPACE`, or `default`."""
    api_key: str | None
    """Default: `BATON_API_KEY`."""
    token: str | Callable[[], str] | None
    """A token of your identity provider instead of a key, or a function that returns one."""
    tls: bool | TlsOptions | None
    """Default: `BATON_TLS`, `BATON_CA_FILE`, `BATON_CERT_FILE` and `BATON_KEY_FILE`."""
    proxy: str | Literal[False] | None
    """Default: `BATON_PROXY`, or else `HTTPS_PROXY` or `HTTP_PROXY`."""
    gateway_headers: str | Mapping[str, str] | Callable[[], Mapping[str, str]] | None
    """For a gateway with its own login. Default: `BATON_GATEWAY_HEADERS`."""


class EndpointOptions(CallerOptions, total=False):
    address: str | None
    """A URL or gRPC's `host:port`, or several. Default: `BATON_ADDRESS`, or localhost:9000."""


class Endpoint(NamedTuple):
    addresses: list[str]
    namespace: str
    credential: str | Callable[[], str] | None
    tls: dict[str, str] | None
    proxy: str | bool | None = None
    gateway: Gateway | None = None

    def routes(self) -> Routes[tuple[str, str | None]]:
        """Returns an (address, proxy) pair for each server."""
        return Routes((address, proxy_for(address, self.proxy)) for address in self.addresses)

    def metadata(self) -> tuple[tuple[str, str], ...]:
        credential = self.credential() if callable(self.credential) else self.credential
        # A gateway sees only the handshake of a WebSocket, and not the calls inside.
        is_tunnelled = all(address.startswith(URL_SCHEMES) for address in self.addresses)
        gateway = current_headers(self.gateway) if self.gateway and not is_tunnelled else {}
        identity = with_credential(gateway, credential).items()
        return (VALUES_HEADER, ("baton-namespace", self.namespace), *identity)


def read_endpoint(options: EndpointOptions) -> Endpoint:
    """Raises `invalid_argument`."""
    given = options.get("address") or os.environ.get("BATON_ADDRESS") or "localhost:9000"
    addresses = [address.strip() for address in str(given).split(",")]
    if not all(re.fullmatch(_ADDRESS, address, re.ASCII) for address in addresses):
        # The message does not quote the address, because a URL may contain a password.
        refuse("address must be host:port of the server's gRPC, such as localhost:9000, or its URL")
    is_local = all(address.startswith(UNIX) for address in addresses)
    tls = None if is_local else read_tls_files(options.get("tls"))
    proxy = False if is_local else read_proxy(options.get("proxy"))
    gateway = None if is_local else read_gateway(options.get("gateway_headers"))
    namespace, credential = read_namespace(options), read_credential(options)
    return Endpoint(addresses, namespace, credential, tls, proxy, gateway)


def socket_beside(address: str | None, name: Literal["grpc", "http"]) -> str | None:
    """Returns the socket `name` in the same folder as a Unix socket's address, or else None."""
    text = str(address)
    return f"{text.rpartition('/')[0]}/{name}" if text.startswith(UNIX) else None


def read_namespace(options: CallerOptions) -> str:
    namespace = options.get("namespace")
    if namespace is None:
        namespace = os.environ.get("BATON_NAMESPACE") or "default"
    return _header_value("namespace", namespace)


def read_credential(options: CallerOptions) -> str | Callable[[], str] | None:
    key, token = options.get("api_key"), options.get("token")
    if key and token:
        refuse("pass either api_key or token, not both")
    if callable(token):
        return lambda: _header_value("a token", token())
    credential = token or key or os.environ.get("BATON_API_KEY")
    return _header_value("an API key or token", credential) if credential else None


def read_tls_files(given: bool | TlsOptions | None) -> dict[str, str] | None:
    """The fields of `TlsOptions` that are set. None: connections are not encrypted."""
    if given is False:
        return None
    own = {} if given is True or given is None else given
    if not isinstance(own, dict) or own.keys() - TlsOptions.__annotations__.keys():
        names = ", ".join(TlsOptions.__annotations__)
        refuse(f"tls must be a bool or a dictionary of {names}, got {shown(given)}")
    named = {**{name: os.environ.get(f"BATON_{name.upper()}") for name in _TLS_FILES}, **own}
    files = {name: str(value) for name, value in named.items() if value}
    if ("cert_file" in files) != ("key_file" in files):
        refuse("tls needs both cert_file and key_file, or neither")
    is_wanted = given is not None or os.environ.get("BATON_TLS", "").lower() == "true"
    return files if is_wanted or files else None


def _header_value(name: str, value: object) -> str:
    if not isinstance(value, str) or not re.fullmatch(r"[!-~]+", value.strip()):
        refuse(f"{name} must be a string of ASCII characters without spaces")
    return value.strip()
