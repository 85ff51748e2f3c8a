"""The fixtures. pytest loads this module in every run, so it imports the SDK late."""

from collections.abc import Callable, Iterator
from contextlib import closing
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from .testing import Baton, TemporaryServer


@pytest.fixture
def baton(_baton_server: "Callable[[], TemporaryServer]") -> "Iterator[Baton]":
    """A namespace on a real server, to which `task.enqueue()` and new workers connect."""
    from .testing import Baton

    with closing(Baton(_baton_server())) as own:
        yield own


@pytest.fixture
def baton_eager() -> Iterator[None]:
    """`task.enqueue()` runs its task in place, without a server."""
    from .testing import eager

    with eager():
        yield


@pytest.fixture(scope="session")
def _baton_server() -> "Iterator[Callable[[], TemporaryServer]]":
    from .testing import TemporaryServer

    server = TemporaryServer()

    def with_true_clock() -> TemporaryServer:
        nonlocal server
        # The server's clock cannot go back, so replace the server, or later tests see the future.
        if server.has_skipped_time:
            server.stop()
            server = TemporaryServer()
        return server

    yield with_true_clock
    server.stop()
