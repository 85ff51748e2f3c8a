"""The setting `BATON`. What it omits comes from the environment."""

import os
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS
from django.utils.module_loading import import_string

from ..client.settings import ClientOptions
from ..endpoint import URL_SCHEMES

_OF_WORKERS = (
    "address",
    "namespace",
    "api_key",
    "token",
    "tls",
    "codec",
    "proxy",
    "gateway_headers",
)
_OF_HANDLERS = ("around", "around_step", "fatal")
_NAMES = {
    *ClientOptions.__annotations__,
    *_OF_WORKERS,
    *_OF_HANDLERS,
    "database",
    "transactional",
    "eager",
    "embed",
}


def client_options() -> dict[str, Any]:
    return {name: value for name, value in _read().items() if name in ClientOptions.__annotations__}


def worker_options() -> dict[str, Any]:
    """Returns the connection options of the worker and its relay."""
    return {name: value for name, value in _read().items() if name in _OF_WORKERS}


def handler_options() -> dict[str, Any]:
    return {name: value for name, value in _read().items() if name in _OF_HANDLERS}


def embed_options() -> dict[str, Any] | None:
    """None if Baton is not embedded."""
    given = _read().get("embed", False)
    if isinstance(given, bool):
        return {} if given else None
    if not isinstance(given, dict):
        raise ImproperlyConfigured('BATON["embed"] must be True, False or a dictionary of options')
    return given


def is_set(name: str, *, default: bool = False) -> bool:
    value = _read().get(name, default)
    if not isinstance(value, bool):
        raise ImproperlyConfigured(f'BATON["{name}"] must be True or False, got {value!r}')
    return value


def has_backend() -> bool:
    """Whether `TASKS` has a Baton backend. If not, `django.tasks` may be missing or too old."""
    kinds = [import_string(one["BACKEND"]) for one in getattr(settings, "TASKS", {}).values()]
    return any(base.__module__.startswith("batonq.") for kind in kinds for base in kind.__mro__)


def outbox_database() -> str:
    return str(_read().get("database", DEFAULT_DB_ALIAS))


def _read() -> dict[str, Any]:
    given: dict[str, Any] = getattr(settings, "BATON", {})
    for name in given.keys() - _NAMES:
        known = ", ".join(sorted(_NAMES))
        raise ImproperlyConfigured(f'BATON has the unknown key "{name}"; its keys are {known}')
    has_url = given.get("url") or os.environ.get("BATON_URL")
    if given.get("address") and not has_url and given.get("embed", False) is False:
        if str(given["address"]).startswith(URL_SCHEMES):
            return {**given, "url": given["address"]}
        raise ImproperlyConfigured('BATON has an "address" for workers, but no "url" for clients')
    return given
