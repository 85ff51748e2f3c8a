"""Baton for Django: add `batonq.django` to `INSTALLED_APPS`. See docs/frameworks.md."""

from .dashboard import dashboard_urls, public_urls
from .outbox import DjangoOutbox
from .periodic import periodic

# Only the backend needs `django.tasks` or its backport.
lazy from .backend import BatonBackend

__all__ = ["BatonBackend", "DjangoOutbox", "dashboard_urls", "periodic", "public_urls"]
