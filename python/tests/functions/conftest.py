import json
import time
import urllib.request

import pytest

from batonq import durable


class Runs:
    """Starts functions on a real server, and operates their runs."""

    def __init__(self, baton):
        self._baton = baton

    def start(self, function, *args, beside=(), **options):
        made = durable(function, **options)
        self._baton.worker([made, *beside], lease="2m")
        return made.start(*args)

    def view(self, run, path="", body=None):
        headers = {"baton-namespace": self._baton.namespace, "content-type": "application/json"}
        request = urllib.request.Request(
            f"{self._baton.url}/api/v1/runs/{run.id}{path}", body, headers
        )
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return json.loads(response.read() or "null")

    def retry(self, run, **answers):
        decisions = [{"step": step, "answer": answer} for step, answer in answers.items()]
        self.view(run, "/retry", json.dumps({"decisions": decisions}).encode())

    def until(self, run, is_met):
        deadline = time.monotonic() + 120
        while not is_met(view := run.get()):
            assert view.state == "running" and time.monotonic() < deadline, view
            time.sleep(0.01)
        return view

    def end(self, run):
        return self.until(run, lambda view: view.state != "running")

    def suspended(self, run, step):
        """Waits until the function waits for this step, and has no job."""
        self.until(
            run,
            lambda view: (
                view.steps[0].state == "pending"
                and any((one.name, one.state) == (step, "running") for one in view.steps)
            ),
        )


@pytest.fixture
def runs(baton):
    return Runs(baton)
