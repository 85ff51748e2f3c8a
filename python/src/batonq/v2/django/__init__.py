"""All of `batonq.django`, with the current defaults. See docs/frameworks.md."""

from typing import TYPE_CHECKING

from ...django import dashboard_urls, outbox, periodic, public_urls
from ..outbox import Outbox

__all__ = ["BatonBackend", "DjangoOutbox", "dashboard_urls", "periodic", "public_urls"]


class DjangoOutbox(outbox.DjangoOutbox, Outbox):
    """An `Outbox` in the current `atomic()` block. Outside of one, each entry commits at once."""


if TYPE_CHECKING:
    from .backend import BatonBackend
else:

    def __getattr__(name: str) -> object:
        # Only the backend needs `django.tasks` or its backport.
        if name != "BatonBackend":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from .backend import BatonBackend

        return BatonBackend
