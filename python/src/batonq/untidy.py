"""Input that a release accepted keeps working with one warning, unless `is_strict()`."""

import os
from functools import lru_cache

from .defaults import defaults_in_force
from .errors import refuse


def is_strict() -> bool:
    return (
        defaults_in_force().refuses_untidy or os.environ.get("BATON_STRICT", "").lower() == "true"
    )


def tolerate(problem: str) -> None:
    """Raises `invalid_argument` under the defaults of `batonq.v2`, or `BATON_STRICT`."""
    if is_strict():
        refuse(problem)
    warn_once(problem)


@lru_cache(maxsize=1_000)
def warn_once(warning: str) -> None:
    import logging

    logging.getLogger("batonq.client").warning("%s", warning)
