"""Baton for Django: add `batonq.django` to `INSTALLED_APPS`. See docs/frameworks.md."""

from typing import TYPE_CHECKING

from .dashboard import dashboard_urls, public_urls
from .outbox import DjangoOutbox
from .periodic import periodic

__all__ = ["BatonBackend", "DjangoOutbox", "dashboard_urls", "periodic", "public_urls"]

if TYPE_CHECKING:
    from .backend import BatonBackend
else:

    def __getattr__(name: str) -> object:
        # Only the backend needs `django.tasks` or its backport.
        if name != "BatonBackend":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from .backend import BatonBackend

        return BatonBackend
