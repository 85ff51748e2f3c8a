"""Applies the setting `BATON` to the default clients."""

from contextlib import ExitStack

from django.apps import AppConfig
from django.conf import settings
from django.core.signals import setting_changed

from ..client import configure
from ..client.defaults import configure_on_first_use
from ..client.http.transport import SUBSTITUTES
from ..client.outbox_entry import DETOURS
from ..client.remote import LOCATORS
from ..client.runs import MESSAGE_DETOURS
from .outbox import locate, message_through_outbox, through_outbox
from .settings import client_options, embed_options, is_set

_MIDDLEWARE = "batonq.django.embedded.worker_middleware"
_eager = ExitStack()


class BatonConfig(AppConfig):
    name = "batonq.django"
    label = "baton"

    def ready(self) -> None:
        if through_outbox not in DETOURS:
            DETOURS.append(through_outbox)
            MESSAGE_DETOURS.append(message_through_outbox)
            LOCATORS.append(locate)
        if options := client_options():
            configure(**options)
        if embed_options() is not None:
            configure_on_first_use(_embed)
            if _MIDDLEWARE not in settings.MIDDLEWARE:
                settings.MIDDLEWARE = [*settings.MIDDLEWARE, _MIDDLEWARE]
        _follow_eager("BATON")
        setting_changed.connect(_follow_eager)


def _embed() -> None:
    if not SUBSTITUTES:
        from .embedded import embedding

        embedding()


def _follow_eager(setting: str, **_: object) -> None:
    """Turns eager mode on or off to match the setting, also under `override_settings`."""
    if setting == "BATON":
        _eager.close()
        if is_set("eager"):
            from ..testing import eager

            _eager.enter_context(eager())
