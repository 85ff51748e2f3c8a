"""Channels and errors of gRPC. Producers never import this: grpcio is not safe under `fork`."""

import json
import os
import re
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any

import grpc

from .endpoint import URL_SCHEMES, Endpoint
from .errors import BatonError, refuse
from .gateway import gateway_cause
from .network import USER_AGENT, proxy_refusal, system_authorities

if TYPE_CHECKING:
    from .tunnel import Tunnel

_tunnels: "dict[str, Tunnel]" = {}
_OPTIONS: dict[str, object] = {
    "grpc.max_receive_message_length": 65 * 1024 * 1024,
    "grpc.max_send_message_length": -1,
    # A new channel must not inherit the dead connection or the backoff of the last one.
    "grpc.use_local_subchannel_pool": 1,
    "grpc.enable_retries": 0,
    "grpc.primary_user_agent": USER_AGENT,
    "grpc.max_reconnect_backoff_ms": 1_000,
}


def open_channel(flavour: ModuleType, endpoint: Endpoint, route: tuple[str, str | None]) -> Any:
    """`flavour` is `grpc` or `grpc.aio`. Certificates are read now, so renewed ones are used."""
    (address, proxy), tls, options = route, endpoint.tls, list(_OPTIONS.items())
    if address.startswith(URL_SCHEMES):
        address, proxy, tls = f"unix:{_tunnel_to(address, endpoint, proxy).path}", None, None
        options.append(("grpc.default_authority", "localhost"))
    options.append(("grpc.http_proxy", proxy) if proxy else ("grpc.enable_http_proxy", 0))
    if tls is None:
        return flavour.insecure_channel(address, options)
    try:
        paths = [tls.get(name) for name in ("ca_file", "key_file", "cert_file")]
        files = [Path(path).read_bytes() if path else None for path in paths]
    except OSError as error:
        refuse(f"cannot read a TLS file: {error}")
    files[0] = files[0] or system_authorities()
    if tls.get("server_name"):
        options.append(("grpc.ssl_target_name_override", tls["server_name"]))
    return flavour.secure_channel(address, grpc.ssl_channel_credentials(*files), options)


def _tunnel_to(url: str, endpoint: Endpoint, proxy: str | None) -> "Tunnel":
    from .tunnel import Tunnel

    gateway = endpoint.gateway or {}
    # The key has the headers' identity, not their content, because a worker renews them in place.
    source = gateway if not gateway or isinstance(gateway, str) else id(gateway)
    key = repr([url, endpoint.namespace, endpoint.tls, proxy, source, os.getpid()])
    # The system may have deleted the socket as an old temporary file.
    if key not in _tunnels or not Path(_tunnels[key].path).exists():
        _tunnels[key] = Tunnel(url, endpoint.namespace, endpoint.tls, proxy, gateway)
    return _tunnels[key]


def remove_tunnels() -> None:
    """Removes the tunnels' folders. Call it before `os._exit`, which would leave them behind."""
    for tunnel in _tunnels.values():
        tunnel.remove()


def error_of_rpc(error: Any) -> BatonError:
    """Reads the trailer `baton-error` of a `grpc.RpcError`."""
    for name, value in error.trailing_metadata() or ():
        if name == "baton-error":
            told = json.loads(value)
            return BatonError(told["code"], told["message"], told.get("details"))
    for tunnel in list(_tunnels.values()):
        if tunnel.failure and (len(_tunnels) == 1 or tunnel.path in str(error.details())):
            return BatonError("connection_failed", tunnel.failure)
    details = str(error.details())
    status = re.search(r"Received http2 header with status: ([34]\d\d)", details)
    if status and (cause := gateway_cause(int(status[1]))):
        return BatonError("connection_failed", f"the answer was HTTP {status[1]}; {cause}")
    return BatonError("connection_failed", f"{error.code().name}: {proxy_refusal(details)}")
