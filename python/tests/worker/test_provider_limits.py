"""Circuit breakers, reported usage and named rate limit errors, for jobs and for steps."""

import itertools
import math
import threading

import pytest

from batonq import RateLimited, current_job, current_step, durable, task

QUICK = {"max_attempts": 2, "retry": {"base": "1ms"}}
either = pytest.mark.parametrize("kind", ["job", "step"])


def serve(baton, kind, limits, code):
    """Returns a function that starts `code` under these limits, with the key as its input."""

    def keyed(key):
        return [{**one, "key": key} if one.get("key") is True else one for one in limits]

    @task(limits=keyed("${input.key}"), **QUICK)
    def call(key: str) -> object:
        return code(key, current_job())

    @durable
    async def calling(ctx, key: str) -> object:
        return await ctx.step("call", lambda: code(key, current_step()), limits=keyed(key), **QUICK)

    baton.worker([call, calling])
    return call.enqueue if kind == "job" else calling.start


@either
def test_a_breaker_keeps_the_attempts_through_an_outage(baton, kind):
    calls = itertools.count(1)

    def code(_key, _context):
        if (count := next(calls)) < 8:
            raise ConnectionError
        return count

    start = serve(baton, kind, [{"breaker": {"probe": "1ms", "probe_max": "2ms"}}], code)

    assert start("a").result(60) == 8


@either
def test_reported_usage_refunds_an_estimate(baton, kind):
    def code(key, context):
        for units in (-1, math.nan, True, None):
            context.report_usage(units, limit="other")
        context.report_usage(1)
        return key

    limit = {"rate": {"count": 10_000_000, "per": "1h"}, "permits": 9_000_000, "breaker": True}
    start = serve(baton, kind, [limit], code)

    assert [start(key).result(60) for key in "ab"] == ["a", "b"]


@either
def test_a_rate_limit_error_stops_only_the_limit_that_it_names(baton, kind):
    refused = threading.Event()

    def code(key, _context):
        if key == "a":
            refused.set()
            raise RateLimited("1h", limit="call")
        return key

    # Without the name, the rate would be stopped, whose key all calls share.
    shared = "${input.key == null}" if kind == "job" else "all"
    rate = {"name": "shared", "rate": {"count": 1000, "per": "1s"}}
    start = serve(
        baton, kind, [{"name": "call", "key": True, "count": 1}, {**rate, "key": shared}], code
    )
    start("a")
    assert refused.wait(60)

    assert [start(key).result(60) for key in "bc"] == ["b", "c"]
