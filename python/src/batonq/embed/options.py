"""The options of `embed_baton`."""

from collections.abc import Callable, Iterable, Mapping
from os import PathLike
from types import ModuleType
from typing import Any, Protocol

from ..client.settings import ClientOptions
from ..errors import refuse
from ..tasks import Task
from ..worker.activation import Function
from ..worker.settings import WorkerOptions


class _Url(Protocol):
    """A URL object of SQLAlchemy, whose `str` hides the password."""

    def render_as_string(self, hide_password: bool = ...) -> str: ...


class EmbedOptions(WorkerOptions, ClientOptions, total=False):
    """Adds to the options of `Worker` and `Client`.

    With `address` or `BATON_ADDRESS`, no server starts.
    """

    tasks: Iterable[Task[..., Any] | Function | ModuleType]
    workflows: Iterable[Function | ModuleType]
    """If `workflows` and `tasks` are both empty, no worker starts."""
    database_url: str | _Url | None
    """As psycopg or SQLAlchemy take it. Default: an embedded PostgreSQL."""
    database_password: Callable[[], str] | None
    """Called in a thread for new connections, as for an IAM token. Default: that of the URL."""
    data_directory: str | PathLike[str] | None
    """The data directory of the embedded PostgreSQL. Default: `.baton`."""
    servers_max: int | None
    """How many replicas run a server. Further replicas use those servers. Default: 4."""
    peer_address: str | None
    """The host or `host:port` at which other replicas reach this one."""
    settings: Mapping[str, str] | None
    """The server's settings, such as `{"BATON_LOG_LEVEL": "info"}`."""


def read_login(options: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the options with `database_url` as text, also for a SQLAlchemy or Pydantic URL."""
    if not callable(options.get("database_password", str)):
        refuse("database_password must be a function that returns the password")
    url = options.get("database_url")
    if url is None:
        return dict(options)
    render = getattr(url, "render_as_string", None)
    # If the URL has a bare space, the server's driver treats all of it as not percent-encoded.
    text = render(hide_password=False).replace(" ", "%20") if render else str(url)
    return {**options, "database_url": text}


def server_request(options: Mapping[str, Any]) -> dict[str, Any]:
    request = {
        "databaseUrl": options.get("database_url"),
        "asksPassword": True if options.get("database_password") else None,
        "dataDirectory": options.get("data_directory"),
        "serversMax": options.get("servers_max"),
        "peerAddress": options.get("peer_address"),
        "settings": dict(options.get("settings") or {}),
    }
    return {name: value for name, value in request.items() if value is not None}


def only(kind: type, options: Mapping[str, Any]) -> Any:
    """Returns the options that the `TypedDict` `kind` declares."""
    return {name: value for name, value in options.items() if name in kind.__annotations__}
