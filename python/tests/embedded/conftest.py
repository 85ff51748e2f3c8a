from contextlib import ExitStack, closing

import pytest
from clients.conftest import database, postgres  # noqa: F401

from .program import Program


@pytest.fixture
def start(tmp_path):
    """Starts Python in the test's folder. Name it after `database`, which must outlast it."""
    with ExitStack() as stack:
        yield lambda *words: stack.enter_context(closing(Program(words, tmp_path)))
