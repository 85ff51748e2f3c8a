"""Baton for Django: add `batonq.django` to `INSTALLED_APPS`. See docs/python-clients.md."""

from typing import TYPE_CHECKING

from .outbox import DjangoOutbox

__all__ = ["BatonBackend", "DjangoOutbox"]

if TYPE_CHECKING:
    from .backend import BatonBackend
else:

    def __getattr__(name: str) -> object:
        # Only the backend needs `django.tasks`, which came with Django 6.
        if name != "BatonBackend":
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from .backend import BatonBackend

        return BatonBackend
