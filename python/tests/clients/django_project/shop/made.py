"""Its task has another name than its function."""

from .compat import task


def make():
    return "made"


made = task(priority=1)(make)
