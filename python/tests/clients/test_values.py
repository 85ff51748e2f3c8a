import asyncio
import json
from urllib.request import Request, urlopen

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from batonq import AesCodec, AsyncClient, BatonError, Client
from batonq.values import Sealer, ValueLimits, open_payload

from .peers import KEYS, typescript

LOOKALIKES = [{"$baton": "encoded:k::"}, {"$baton": "~encoded:k::AA=="}]
LIMITS = ValueLimits(1_500, 10_000_000)
VALUES = st.recursive(
    st.none() | st.integers() | st.text() | st.sampled_from([*LOOKALIKES, 'é"]' * 400]),
    lambda inner: st.lists(inner) | st.dictionaries(st.sampled_from(["input", "to", "é"]), inner),
    max_leaves=12,
)


class MemoryStore(dict):
    def put_part(self, value_id, index, data):
        self[value_id, index] = data

    def get_part(self, value_id, index):
        return self[value_id, index]


@settings(derandomize=True, deadline=None, suppress_health_check=list(HealthCheck))
@given(VALUES, st.sampled_from([None, 1]), st.sampled_from([None, AesCodec(KEYS)]))
def test_opening_gives_the_bytes_that_were_sealed(value, indent, codec):
    text, store = json.dumps(value, ensure_ascii=False, indent=indent).encode(), MemoryStore()
    sealer = Sealer(store, LIMITS, codec)

    for sealed in (sealer.seal(text), sealer.seal_members(text)):
        json.loads(sealed)
        assert open_payload(sealed, store, codec) == text


def test_a_changed_value_or_a_missing_key_is_an_error():
    store = MemoryStore()
    stored = Sealer(store, LIMITS).seal(b'"%b"' % (b"1" * 2_000))
    encrypted = Sealer(store, LIMITS, AesCodec(KEYS)).seal(b"1")
    store.update({part: data.replace(b"1", b"2", 1) for part, data in store.items()})

    for payload, codec in [
        (stored, None),
        (encrypted, None),
        (encrypted, AesCodec("new:" + "B" * 43)),
    ]:
        with pytest.raises(BatonError) as raised:
            open_payload(payload, store, codec)
        assert raised.value.code == "value_unreadable"


def test_a_secret_that_the_server_could_not_fill_is_refused():
    sealer = Sealer(MemoryStore(), LIMITS, AesCodec(KEYS), names_secrets=True)

    with pytest.raises(BatonError, match="cannot fill"):
        sealer.seal(b'"${secret.a}"')
    assert open_payload(sealer.seal(b'"$${secret.a}"'), {}, sealer.codec) == b'"${secret.a}"'


@pytest.mark.parametrize("keys", ["", KEYS], ids=["plain", "encrypted"])
def test_typescript_reads_and_writes_the_same_values(baton, monkeypatch, keys):
    monkeypatch.setenv("BATON_CODEC_KEYS", keys)
    large = {"tenant": "visible tenant", "odd": LOOKALIKES, "text": "é" * 1_300_000}

    with typescript("worker") as first_id:
        assert Client().enqueue("wrap", {"order": 7}, idempotency_key="order-7").id == first_id
        assert Client().enqueue("wrap", LOOKALIKES).result() == {"input": LOOKALIKES}
        binary = Client().enqueue("wrap", b"\0\xff", input_content_type="a/b")
        assert binary.result()["input"] == [0, 255]
        job = asyncio.run(AsyncClient().enqueue("wrap", large))
        assert asyncio.run(job.result()) == {"input": large}

    headers = {"baton-values": "references", "baton-namespace": baton.namespace}
    with urlopen(Request(f"{baton.url}/api/v1/jobs/{job.id}", headers=headers)) as response:
        assert (b"visible tenant" in response.read()) == (not keys)
