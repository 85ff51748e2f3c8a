"""The cases of docs/network.md that TypeScript passes too. All sockets here are on loopback."""

import json
import os
from pathlib import Path

import grpc
import pytest

from batonq import BatonError, Client
from batonq.endpoint import read_endpoint
from batonq.network import proxy_for, read_proxy
from batonq.rpc import error_of_rpc, open_channel

from .test_network import serving

CASES = json.loads(
    (Path(__file__).parents[3] / "test/conformance/network-cases.json").read_text("utf-8")
)
EXCEPTIONS = [case for case in CASES["exceptions"] if "python" not in case.get("notIn", [])]
SECRET = "hunter2"
PROXY = "http://proxy.test:1"


@pytest.fixture(autouse=True)
def no_proxy_of_the_machine(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


def route_to(case, proxy):
    address = f"{case.get('scheme', 'https')}://{case['host']}"
    return proxy_for(address, read_proxy(proxy)) or "direct"


def sent_by(**options):
    endpoint = read_endpoint({"address": "localhost:9000", **options})
    return lambda: {k: v for k, v in endpoint.metadata() if not k.startswith("baton-")}


def error_of_client(**options):
    with pytest.raises(BatonError) as raised:
        Client(connect_timeout=0, **options).enqueue("echo")
    return str(raised.value)


def error_of_channel(**options):
    endpoint = read_endpoint(options)
    with (
        open_channel(grpc, endpoint, endpoint.routes().current) as channel,
        pytest.raises(grpc.RpcError) as raised,
    ):
        channel.unary_unary("/baton.v1.ServerService/List")(b"", 30, endpoint.metadata())
    return str(error_of_rpc(raised.value))


@pytest.mark.parametrize("case", CASES["routes"], ids=lambda case: case["name"])
def test_routes(case, monkeypatch):
    for name, value in case["env"].items():
        monkeypatch.setenv(name, value)

    assert route_to(case, case.get("proxy")) == case["route"]


@pytest.mark.parametrize("case", EXCEPTIONS, ids=str)
def test_no_proxy_names_hosts(case, monkeypatch):
    monkeypatch.setenv("NO_PROXY", case["list"])

    assert route_to(case, PROXY) == ("direct" if case["isExempt"] else PROXY)


@pytest.mark.parametrize("proxy", CASES["refusedProxies"])
def test_refuses_a_proxy_that_cannot_be_used_without_its_password(proxy):
    with pytest.raises(BatonError, match="proxy must be") as raised:
        Client(proxy=proxy)

    assert SECRET not in str(raised.value)


@pytest.mark.parametrize("case", CASES["headers"], ids=str)
def test_sends_the_headers_of_a_gateway_beside_its_key(case):
    assert sent_by(gateway_headers=case["given"], api_key=case.get("key"))() == case["sent"]


@pytest.mark.parametrize("case", CASES["refusedHeaders"], ids=str)
def test_refuses_wrong_headers_without_quoting_them(case):
    with pytest.raises(BatonError, match=case["problem"]) as raised:
        sent_by(gateway_headers=case["given"], api_key="k")()

    assert SECRET not in str(raised.value)


def test_follows_a_file_of_headers_and_keeps_the_last_while_it_is_replaced(tmp_path, monkeypatch):
    (file := tmp_path / "headers").write_text("a: 1\n")
    monkeypatch.setenv("BATON_GATEWAY_HEADERS", f"b: 0\n@{file}")
    sent = sent_by()

    file.write_text("a: 2\n")
    assert sent() == {"a": "2", "b": "0"}
    file.unlink()
    assert sent() == {"a": "2", "b": "0"}


@pytest.mark.parametrize("case", CASES["refusals"], ids=lambda case: case["status"])
def test_names_the_cause_of_a_refusal_by_a_gateway(case):
    seen = []

    def answer(near, first, headers):
        seen.append((headers["x-token"], headers["user-agent"].partition("/")[0]))
        near.recv(int(headers.get("content-length", 0)))
        location = f"location: {case['location']}\r\n" if "location" in case else ""
        head = f"HTTP/1.1 {case['status']} No\r\n{location}content-length: 0\r\n\r\n"
        near.sendall(head.encode())

    with serving(answer) as address:
        url, headers = f"http://{address}", lambda: {"X-Token": SECRET}
        errors = [
            error_of_client(url=url, gateway_headers=headers),
            error_of_channel(address=url, gateway_headers=headers),
        ]

    assert set(seen) == {(SECRET, "batonq")}
    for error in errors:
        assert case["cause"] in error
        assert SECRET not in error


@pytest.mark.parametrize("case", CASES["proxyRefusals"], ids=lambda case: case["status"])
def test_names_the_cause_of_a_refusal_by_a_proxy(case, capfd):
    def answer(near, first, headers):
        near.sendall(f"HTTP/1.1 {case['status']} No\r\n\r\n".encode())

    with serving(answer) as address:
        proxy = f"ada:{SECRET}@{address}"
        errors = [
            error_of_client(url="http://baton.invalid", proxy=proxy),
            error_of_channel(address="http://baton.invalid", proxy=proxy),
            error_of_channel(address="baton.invalid:9000", proxy=proxy),
        ]

    for error in errors:
        assert case["cause"] in error
    assert SECRET not in f"{errors} {capfd.readouterr()}"
