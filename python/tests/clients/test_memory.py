import json
import random
import subprocess
import sys

import pytest

from batonq import durable
from batonq.client.http.driver import block
from batonq.client.runs import define_workflow
from batonq.functions.core import history
from batonq.memory import parsed_bytes_of
from batonq.outbox import OUTBOX_SQL

from .peers import listed, until

psycopg = pytest.importorskip("psycopg")

MIB = 1024 * 1024
# The limit counts the stacks of threads, too.
RELAY = f"""
import logging, resource, sys, threading
logging.basicConfig()
threading.stack_size({MIB})
resource.setrlimit(resource.RLIMIT_DATA, ({512 * MIB}, {512 * MIB}))
from batonq.outbox import Relay
Relay(sys.argv[1]).run()"""
WRITE = """
    select baton_outbox.enqueue('signal', 'collect ' || key, 1, jsonb_build_object(
             'name', 'say', 'startInput', %s::text,
             'to', jsonb_build_object('workflow', 'collect', 'key', key, 'start', '{}'::jsonb)), %s)
      from (select gen_random_uuid() as key from generate_series(1, %s::integer)) as keys"""


@durable
async def collect(ctx, text=""):
    return len([await ctx.wait_for("say") for _ in range(3)])


def test_the_estimate_ignores_what_is_inside_strings():
    draw = random.Random(1)
    texts = ["".join(draw.choices('\\"[{,:x', k=draw.randrange(200))) for _ in range(2_000)]

    assert parsed_bytes_of(json.dumps(texts).encode()) == 128 + 48 * (len(texts) - 1)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux enforces the limit")
def test_a_relay_with_512_mib_delivers_a_backlog_and_quarantines_what_cannot_fit(baton, database):
    block(define_workflow(baton.client._api, collect))
    namespace = baton.namespace
    pending = "select 1 from baton_outbox.entry where due_at is not null"
    with psycopg.connect(database, autocommit=True) as db:
        db.execute(OUTBOX_SQL)
        db.execute(WRITE, ['{"text":"🙂' + "x" * 2 * MIB + '"}', namespace, 32])
        db.execute(WRITE, ['{"text":"' + "x" * 65 * MIB + '"}', namespace, 1])
        db.execute(WRITE, ['{"text":[' + "{}," * 4 * MIB + "{}]}", namespace, 1])

        with subprocess.Popen([sys.executable, "-c", RELAY, database]) as relay:
            try:
                until(lambda: relay.poll() or not db.execute(pending).rowcount)
            finally:
                relay.kill()

        left = db.execute("select error_code from baton_outbox.entry").fetchall()
    assert left == [("payload_too_large",)] * 2
    assert len(listed(baton, "runs")) == 32


def test_a_run_pauses_when_its_messages_exceed_the_memory_of_its_worker(baton, monkeypatch):
    monkeypatch.setattr(history, "memory_bytes", lambda: MIB)
    baton.worker([collect])
    run = collect.start()

    for _ in range(3):
        baton.client.runs.send(run.id, "say", [{}] * 4_000)

    pause = until(lambda: block(baton.client._api.get(f"/runs/{run.id}")).get("pause"))
    assert "more memory" in pause["reason"]
