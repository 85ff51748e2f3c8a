import time

import pytest

from batonq import JobFailedError


def until(look):
    deadline = time.monotonic() + 40
    while not (seen := look()):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return seen


def failed(job):
    """Waits until the job is dead or cancelled, and returns it."""
    with pytest.raises(JobFailedError) as raised:
        job.result()
    return raised.value.job
