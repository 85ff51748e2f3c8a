"""The backend whose `django.tasks` have the current defaults."""

from ...defaults import V2
from ...django import backend


class BatonBackend(backend.BatonBackend):
    _defaults = V2
