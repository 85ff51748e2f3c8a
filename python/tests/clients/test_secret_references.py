"""What names a secret in an input, and what is only text."""

from queue import SimpleQueue
from typing import Annotated

import pytest
from pydantic import Field

from batonq import (
    BatonError,
    Client,
    Fatal,
    JobFailedError,
    RunFailedError,
    StepFailed,
    UndoByCall,
    durable,
    secret,
    task,
)
from batonq.client.http.driver import block
from batonq.client.http.transport import Request
from batonq.outbox import OUTBOX_SQL, Outbox, Relay

VALUE = "tangerine-value"
TEXTS = [
    "hello ${secret.key}",
    "$${secret.key} $$${secret.key}${secret.unknown}",
    "${secret.${secret.key}} ${secret.a\xa0b} ${secret.\x85} \\${secret.key} ${secret.",
    "${secret.key#" + "0" * 32 + "}",
]
received = SimpleQueue()


@task(max_attempts=1)
def take(texts: list[str], key: Annotated[str, Field(max_length=25)]) -> None:
    received.put((texts, key))


@pytest.fixture(autouse=True)
def _worker(baton):
    baton.worker([take])
    body = b'{"value":"%b","tasks":[]}' % VALUE.encode()
    block(baton.client._api.call(Request("PUT", "/secrets/key", body)))


def test_text_is_only_text_and_secret_is_the_secret(connect):
    client, call = connect(), take.prepare(TEXTS, f"Bearer {secret('key')}")

    client.enqueue(take, call.input).result(60)
    client.enqueue("take", call.input).result(60)
    client.enqueue_many([call])[0].result(60)

    assert [received.get_nowait() for _ in range(3)] == [(TEXTS, f"Bearer {VALUE}")] * 3


def test_the_outbox_keeps_text_and_secrets_apart(database):
    psycopg = pytest.importorskip("psycopg")
    call = take.prepare(TEXTS, secret("key"))
    with psycopg.connect(database) as tx:
        tx.execute(OUTBOX_SQL)
        Outbox(tx).enqueue(call)
        Outbox(tx, Client()).enqueue_many([call])

    with Relay(database):
        assert [received.get(timeout=60) for _ in range(2)] == [(TEXTS, VALUE)] * 2


def test_the_jobs_of_a_handler_keep_text_and_secrets_apart(baton):
    @task(max_attempts=1)
    def forward() -> None:
        take.enqueue(TEXTS, secret("key")).result(60)

    baton.worker([forward])
    forward.enqueue().result(60)

    assert received.get_nowait() == (TEXTS, VALUE)


def test_the_calls_of_a_function_fill_only_secret_and_no_tag_is_stored(baton):
    def fail():
        raise Fatal(secret("key"))

    @durable
    async def child(ctx, texts: list[str]):
        await ctx.call("take", take.prepare(texts, "none"))

    @durable
    async def calling(ctx, texts: list[str]):
        texts.append(await ctx.step("read", secret, "key"))
        try:
            await ctx.step("fail", fail)
        except StepFailed as failure:
            texts.append(str(failure).split()[-1])
        ctx.log.info(secret("key"), extra={"key": secret("key")})
        undo = UndoByCall(take, lambda _: take.prepare(texts, secret("key")))
        await ctx.call("take", take.prepare(texts, secret("key")), compensate=undo)
        await ctx.call("child", child.prepare([secret("key")]))
        await ctx.call("all", take, {"texts": TEXTS[:1], "key": secret("key")}, fill_secrets=True)
        fail()

    baton.worker([calling, child])
    run = calling.start([*TEXTS, secret("key")])
    with pytest.raises(RunFailedError) as ended:
        run.result(120)

    text = "${secret.key}"
    own = ([*TEXTS, text, text, text], VALUE)
    calls = [received.get_nowait() for _ in range(received.qsize())]
    assert calls == [own, ([text], "none"), ([f"hello {VALUE}"], VALUE), own]
    assert secret("key") not in repr([ended.value.run, *run.logs()])


def test_a_schedule_stores_text_escaped():
    client, input = Client(), {"texts": TEXTS[:1], "key": secret("key")}

    client.schedules.put("yearly", take, cron="0 0 1 1 *", input=input)

    stored = block(client._api.get("/schedules/yearly"))["job"]["input"]
    assert stored == {"texts": ["hello $${secret.key}"], "key": "${secret.key}"}


def test_what_would_silently_mean_something_else_is_refused():
    for wrong in (
        lambda: take.enqueue([], "$" + secret("key")),
        lambda: secret("a b"),
    ):
        with pytest.raises(BatonError, match="secret"):
            wrong()


@pytest.mark.parametrize("padding", [0, 2_000_000])
def test_a_client_shows_the_text_that_was_submitted(padding):
    input = {"texts": [*TEXTS, "x" * padding], "key": TEXTS[0]}
    job = Client().enqueue("take", input, delay="1h")
    job.cancel(TEXTS[1])

    with pytest.raises(JobFailedError) as ended:
        job.result(60)

    assert [job.get().input, ended.value.job.input] == [input, input]
    assert job.get().cancel_reason == TEXTS[1]


def test_a_follow_up_job_stores_the_reference_and_gets_the_value(baton):
    @task(max_attempts=1)
    def pass_on(key: str) -> str:
        return take.enqueue(["${secret.key}"], f"Bearer {key}").id

    baton.worker([pass_on])

    child = pass_on.enqueue(secret("key")).result(60)

    assert received.get(timeout=60) == (["${secret.key}"], f"Bearer {VALUE}")
    stored = block(baton.client._api.get(f"/jobs/{child}"))["input"]
    assert stored == {"texts": ["$${secret.key}"], "key": "Bearer ${secret.key}"}
