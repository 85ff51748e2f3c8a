"""Channels and errors of gRPC. Producers never import this: grpcio is not safe under `fork`."""

import json
from pathlib import Path
from types import ModuleType
from typing import Any

import grpc

from .endpoint import Endpoint
from .errors import BatonError, refuse
from .network import USER_AGENT, system_authorities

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


def error_of_rpc(error: Any) -> BatonError:
    """Reads the trailer `baton-error` of a `grpc.RpcError`."""
    for name, value in error.trailing_metadata() or ():
        if name == "baton-error":
            told = json.loads(value)
            return BatonError(told["code"], told["message"], told.get("details"))
    return BatonError("connection_failed", f"{error.code().name}: {error.details()}")
