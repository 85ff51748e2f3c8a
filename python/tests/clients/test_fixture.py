from datetime import UTC, datetime, timedelta

import pytest

from batonq import durable
from batonq.testing import TemporaryServer

from .samples import echo


@durable
async def trial(ctx) -> str:
    for _ in range(3):
        await ctx.sleep("wait", "10d")
    return "over"


def test_skipped_time_passes_sleeps_in_sequence(baton):
    baton.worker([trial])
    run = trial.start()

    baton.skip_time("31d")

    assert run.result() == "over"


def test_a_later_test_has_the_true_time(baton):
    assert echo.enqueue().get().created_at - datetime.now(UTC) < timedelta(hours=1)


def test_a_missing_command_says_what_to_do(monkeypatch, tmp_path):
    monkeypatch.delenv("BATON_TEST_COMMAND")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.chdir(tmp_path)

    with pytest.raises(RuntimeError, match="set BATON_TEST_COMMAND"):
        TemporaryServer()
