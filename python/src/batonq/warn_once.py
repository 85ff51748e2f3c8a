"""Warnings that every call or job would otherwise repeat."""

from functools import lru_cache


@lru_cache(maxsize=1_000)
def warn_once(warning: str) -> None:
    import logging

    logging.getLogger("batonq.client").warning("%s", warning)
