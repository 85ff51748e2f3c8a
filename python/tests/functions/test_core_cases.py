"""The state machine of `@durable` against the cases that all SDKs share."""

import json
import subprocess
from pathlib import Path

import pytest

from .core_machine import Machine, play

ROOT = Path(__file__).parents[3]
# The repository has a parser of YAML only for Node.
PRINT = "JSON.stringify(require('yaml').parse(fs.readFileSync(process.argv[1], 'utf8')))"
CASES = json.loads(
    subprocess.check_output(["node", "-p", PRINT, "test/conformance/core-cases.yaml"], cwd=ROOT)
)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_core(case):
    assert list(play(case)) == case["script"]


def test_a_step_refuses_an_event_that_its_table_lacks():
    machine = Machine({})
    machine.create("a")

    with pytest.raises(AssertionError, match="is ready, and cannot deliver"):
        machine.replay.open["a"].move("deliver")
