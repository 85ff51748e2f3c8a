"""The options of `embed_baton`."""

from collections.abc import Iterable, Mapping
from os import PathLike
from types import ModuleType
from typing import Any

from ..client.settings import ClientOptions
from ..tasks import Task
from ..worker.activation import Function
from ..worker.settings import WorkerOptions


class EmbedOptions(WorkerOptions, ClientOptions, total=False):
    """Also those of `Worker` and `Client`. With `address` or `BATON_ADDRESS`, no server starts."""

    tasks: Iterable[Task[..., Any] | Function | ModuleType]
    workflows: Iterable[Function | ModuleType]
    """Without these and `tasks`, no worker starts."""
    database_url: str | None
    """Default: an embedded PostgreSQL."""
    data_directory: str | PathLike[str] | None
    """Of the embedded PostgreSQL. Default: `.baton`."""
    servers_max: int | None
    """Further replicas use the servers of others. Default: 4."""
    peer_address: str | None
    """The host or `host:port` at which other replicas reach this one."""
    settings: Mapping[str, str] | None
    """Of the server, such as `{"BATON_LOG_LEVEL": "info"}`."""


def server_request(options: Mapping[str, Any]) -> dict[str, Any]:
    request = {
        "databaseUrl": options.get("database_url"),
        "dataDirectory": options.get("data_directory"),
        "serversMax": options.get("servers_max"),
        "peerAddress": options.get("peer_address"),
        "settings": dict(options.get("settings") or {}),
    }
    return {name: value for name, value in request.items() if value is not None}


def only(kind: type, options: Mapping[str, Any]) -> Any:
    """Those that a `TypedDict` has."""
    return {name: value for name, value in options.items() if name in kind.__annotations__}
