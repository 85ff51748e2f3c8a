import asyncio
import json
import os
import re
import subprocess
from threading import Thread

import pytest

from batonq import AsyncClient, BatonError, Client, Worker
from batonq.client.http.driver import block
from batonq.client.http.transport import Request
from batonq.server_command import baton_command

from .samples import echo

KEY = "baton_" + "k" * 40


@pytest.fixture
def secure_url(tmp_path, database, monkeypatch):
    subprocess.run([*baton_command(), "certs", "init", "--directory", tmp_path], check=True)
    flags = f"""server --database-url {database} --http-port 0 --grpc-port 0 --metrics-port off
        --system-worker off --access on --tls-cert-file server.pem --tls-key-file server-key.pem
        --tls-client-ca-file ca.pem --tls-client-certificates optional"""
    with subprocess.Popen(
        [*baton_command(), *flags.split()],
        cwd=tmp_path,
        env={**os.environ, "BATON_ADMIN_KEY": KEY},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    ) as server:
        try:
            output = ""
            while not (port := re.search(r'"httpPort":(\d+)', output)):
                output += server.stdout.readline().decode() or pytest.fail(output)
            Thread(target=server.stdout.read, daemon=True).start()
            grpc_port = re.search(r'"grpcPort":(\d+)', output)[1]
            monkeypatch.setenv("BATON_ADDRESS", f"127.0.0.1:{grpc_port}")
            yield f"https://127.0.0.1:{port[1]}"
        finally:
            server.kill()


def test_tls_verifies_the_server_and_carries_keys_and_certificates(
    secure_url, tmp_path, monkeypatch
):
    def refusal(**options):
        with pytest.raises(BatonError) as raised:
            Client(connect_timeout=0, **options).enqueue(echo)
        return raised.value

    monkeypatch.setenv("BATON_URL", secure_url)
    assert "certificate verify failed" in str(refusal(api_key=KEY))
    monkeypatch.setenv("BATON_CA_FILE", str(tmp_path / "ca.pem"))
    assert "mismatch" in str(refusal(api_key=KEY, tls={"server_name": "other.invalid"}))
    assert refusal().code == "unauthenticated"

    large = "x" * 2_000_000
    job = asyncio.run(AsyncClient(token=lambda: KEY).enqueue(echo, large))
    identity = {"cert_file": tmp_path / "admin.pem", "key_file": tmp_path / "admin-key.pem"}
    assert Client(api_key=KEY).job(job.id).get().input == large
    assert asyncio.run(AsyncClient(tls=identity).job(job.id).get()).input == large
    a_withheld_result_is_an_error()

    with pytest.raises(BatonError) as refused, Worker([echo]):
        pass
    assert refused.value.code == "unauthenticated"
    identity = {"cert_file": tmp_path / "worker.pem", "key_file": tmp_path / "worker-key.pem"}
    for options in ({"api_key": KEY}, {"token": lambda: KEY}, {"tls": identity}):
        with Worker([echo], **options):
            assert Client(api_key=KEY).enqueue(echo, large).result(60) == large


def a_withheld_result_is_an_error():
    def administer(method, path, **body):
        return block(
            Client(api_key=KEY)._api.call(Request(method, path, json.dumps(body).encode()))
        )

    administer("PUT", "/roles/blind", permissions=["runs:read"])
    key = administer("POST", "/keys", name="blind", roles=["blind"])["key"]
    run_id = administer("POST", "/runs", definition={"name": "a", "steps": {"a": {"pass": 1}}})[
        "runId"
    ]

    assert Client(api_key=KEY).runs.handle(run_id).result() == 1
    with pytest.raises(BatonError, match="payloads:read"):
        Client(api_key=key).runs.handle(run_id).result()
