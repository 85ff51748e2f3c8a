"""Points the default clients at the server of the setting `BATON`."""

from django.apps import AppConfig

from ..client import configure
from ..client.submissions import OBSERVERS
from .outbox import warn_if_atomic
from .settings import client_options


class BatonConfig(AppConfig):
    name = "batonq.django"
    label = "baton"

    def ready(self) -> None:
        OBSERVERS.add(warn_if_atomic)
        if options := client_options():
            configure(**options)
