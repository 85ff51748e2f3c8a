"""Strings of the SDK's own classes."""


class PlainText(str):
    """Counts as `str` in inputs and results: it is meant to lose its class."""
