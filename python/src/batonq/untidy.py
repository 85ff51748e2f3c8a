"""Input that a release accepted keeps working with one warning, unless `BATON_STRICT` is true."""

import os
from functools import lru_cache

from .errors import refuse


def is_strict() -> bool:
    return os.environ.get("BATON_STRICT", "").lower() == "true"


def tolerate(problem: str) -> None:
    """Raises `invalid_argument` under `BATON_STRICT`."""
    if is_strict():
        refuse(problem)
    warn_once(problem)


@lru_cache(maxsize=1_000)
def warn_once(warning: str) -> None:
    import logging

    logging.getLogger("batonq.client").warning("%s", warning)
