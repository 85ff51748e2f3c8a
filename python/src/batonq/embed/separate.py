"""Finds the HTTP port of a separate server from its gRPC address, so that one setting is enough."""

import json
import os
import subprocess
import sys
from contextlib import suppress
from typing import Any

from ..client import Client
from ..client.http.driver import block
from ..client.settings import ClientOptions, default_url
from ..endpoint import Endpoint, read_endpoint
from ..errors import BatonError
from ..gateway import current_headers
from .options import only

_ASK_SECONDS_MAX = 10


def url_of(options: Any) -> str:
    """Returns the HTTP URL of the separate server. Raises `connection_failed`."""
    endpoint = read_endpoint(options)
    with suppress(BatonError):
        return options.get("url") or default_url(options["address"])
    try:
        servers = _ask_in_child(endpoint)
        urls = {
            f"{host}:{http.rpartition(':')[2]}"
            for host, _, port in (one.rpartition(":") for one in endpoint.addresses)
            for grpc, http in servers.values()
            if grpc.endswith(f":{port}")
        }
        # Behind a port mapping, that port may belong to another installation.
        if own := [url for url in sorted(urls) if servers.keys() & _server_ids(url, options)]:
            return ",".join(own)
        reason = "it is behind a proxy or a port mapping"
    except subprocess.CalledProcessError as error:
        reason = error.stderr.strip()
    raise BatonError(
        "connection_failed",
        f"cannot find the HTTP port of {options['address']}: {reason}; set BATON_URL too",
    )


def _server_ids(url: str, options: Any) -> list[str]:
    given = only(ClientOptions, {**options, "url": url, "connect_timeout": 0})
    with suppress(BatonError), Client(**given) as client:
        return [one["id"] for one in block(client._api.get("/servers"))["items"]]
    return []


def _ask_in_child(endpoint: Endpoint) -> Any:
    """Lists the servers in a child process: the application may fork, which gRPC forbids."""
    output = subprocess.check_output(
        [sys.executable, "-m", __name__],
        input=json.dumps(
            endpoint._replace(gateway=current_headers(endpoint.gateway or {})),
            default=lambda token: token(),
        ),
        env={**os.environ, "PYTHONPATH": os.pathsep.join(map(str, sys.path))},
        stderr=subprocess.PIPE,
        text=True,
    )
    return json.loads(output)


def _ask(endpoint: Endpoint) -> dict[str, tuple[str, str]]:
    import grpc

    from ..gen.wire import ListServersResponse
    from ..rpc import error_of_rpc, open_channel

    for route in endpoint.routes().all():
        try:
            with open_channel(grpc, endpoint, route) as channel:
                call = channel.unary_unary("/baton.v1.ServerService/List")
                answer = call(b"", _ASK_SECONDS_MAX, endpoint.metadata(), wait_for_ready=True)
            servers = ListServersResponse.FromString(answer).servers
            return {one.id: (one.grpc_address, one.http_address) for one in servers}
        except grpc.RpcError as error:
            problem = str(error_of_rpc(error))
    sys.exit(problem)


if __name__ == "__main__":
    print(json.dumps(_ask(Endpoint(*json.load(sys.stdin)))))
