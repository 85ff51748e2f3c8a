"""Another name for `batonq`."""

from typing import TYPE_CHECKING

import batonq

__version__ = batonq.__version__

if TYPE_CHECKING:
    from .. import *  # noqa: F403
else:
    # A star import would load the worker into every producer.
    __all__ = batonq.__all__
    __dir__ = batonq.__dir__
    __getattr__ = batonq.__getattr__
