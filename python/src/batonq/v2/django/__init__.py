"""Another name for `batonq.django`."""

from typing import TYPE_CHECKING

from ...django import DjangoOutbox, dashboard_urls, periodic, public_urls

__all__ = ["BatonBackend", "DjangoOutbox", "dashboard_urls", "periodic", "public_urls"]

if TYPE_CHECKING:
    from ...django import BatonBackend
else:
    import batonq.django

    # Only the backend needs `django.tasks` or its backport, so it is imported on first use.
    __getattr__ = batonq.django.__getattr__
