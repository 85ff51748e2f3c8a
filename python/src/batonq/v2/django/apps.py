"""In `INSTALLED_APPS`, `batonq.v2.django` names the same app and migrations as `batonq.django`."""

from ...django.apps import BatonConfig

__all__ = ["BatonConfig"]
