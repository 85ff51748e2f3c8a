import base64
import json
from itertools import pairwise
from threading import Event
from urllib.parse import quote

from hypothesis import given, settings
from hypothesis import strategies as st
from relay import Relay

from batonq import Worker, default_client, secret, task
from batonq.client.api import body_of
from batonq.client.http import transport
from batonq.client.http.driver import block
from batonq.gen.wire import JobSecret
from batonq.worker.chunk_mask import ChunkMask
from batonq.worker.redactor import Redactor

SECRET = 'sk_live "ZQ/9X'
REDACTOR = Redactor([JobSecret(name="key", value=SECRET), JobSecret(name="pin", value="4821")])


def test_a_result_loses_its_secrets_and_nothing_else():
    basic = base64.b64encode(f"user:{SECRET}".encode()).decode()
    kept = ["INV-4821", 4821, 10**30, "${secret.other}"]
    result = json.dumps([SECRET, quote(SECRET), basic, "pin 4821", *kept]).encode()

    redacted = json.loads(REDACTOR.json(result))

    assert redacted == [*["${secret.key}"] * 3, "pin ${secret.pin}", *kept]


@settings(derandomize=True, deadline=None)
@given(st.lists(st.integers(0, 50)))
def test_no_split_reveals_more_than_three_characters_of_a_secret(cuts):
    text, mask = f"a {SECRET} b {SECRET} sk_li", ChunkMask(REDACTOR)
    ends = sorted([0, *cuts, 50])
    chunks = [{"id": 1, "text": text[start:end]} for start, end in pairwise(ends)]

    sent = [one for chunk in chunks for one in mask.add(json.dumps(chunk).encode())] + mask.flush()

    first, second, last = "".join(json.loads(one)["text"] for one in sent).split("${secret.key}")
    assert "a sk_".startswith(first) and " b sk_".startswith(second) and last == " sk_li"
    assert len(sent) == len(chunks)


def test_a_replaced_secret_is_redacted_after_a_reconnect(baton):
    started, may_end = Event(), Event()

    @task
    def tell(token: str) -> str:
        started.set()
        may_end.wait(60)
        return token

    def put(value):
        request = transport.Request("PUT", "/secrets/key", body_of({"value": value, "tasks": []}))
        block(default_client()._api.call(request))

    put("the earlier value")
    port = int(baton.address.rpartition(":")[2])
    with Relay(port) as network, Worker([tell], address=network.address):
        job = tell.enqueue(secret("key"))
        assert started.wait(60)

        put("the later value")
        network.cut()
        may_end.set()

        assert job.result(60) == "${secret.key}"
