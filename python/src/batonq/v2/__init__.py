"""All of `batonq`, with the current defaults. See docs/defaults.md.

The types are those of `batonq`, so a client or task from here fits wherever a library expects one.
"""

from importlib import import_module
from typing import TYPE_CHECKING

import batonq

from ..defaults import V2

__version__ = batonq.__version__

if TYPE_CHECKING:
    from .. import *  # noqa: F403
else:
    _NAMES = {
        "_clients": "AsyncClient Client default_async_client default_client",
        "_decorators": "durable task",
        "_embedding": "AsyncEmbeddedBaton EmbeddedBaton aembed_baton embed_baton",
        "_worker": "Worker",
    }
    _MODULES = {name: f".{module}" for module, names in _NAMES.items() for name in names.split()}
    __all__ = [name for name in batonq.__all__ if name not in V2.absent_names]

    def __getattr__(name: str) -> object:
        if name in V2.absent_names:
            # `from … import` would replace the message of an AttributeError.
            raise ImportError(f"{__name__} has no {name}; use {V2.absent_names[name]}")
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        value = globals()[name] = getattr(import_module(_MODULES.get(name, ".."), __name__), name)
        return value

    def __dir__() -> list[str]:
        return __all__
