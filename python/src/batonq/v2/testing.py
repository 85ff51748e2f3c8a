"""`batonq.testing`, with a `Baton` whose clients and workers have the current defaults.

The rest is the same, because a task or function under test brings its own defaults.
"""

from typing import TYPE_CHECKING

from .. import testing
from ..client import AsyncClient, Client
from ..testing import *  # noqa: F403
from ._clients import default_async_client, default_client

if not TYPE_CHECKING:

    class Baton(testing.Baton):
        """The value of the fixture `baton_v2`."""

        def _default_clients(self) -> tuple[Client, AsyncClient]:
            return default_client(), default_async_client()

        def _worker_class(self) -> type:
            from ._worker import Worker

            return Worker
