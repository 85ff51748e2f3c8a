"""Its task has another name than its function."""

from django.tasks import task


def make():
    return "made"


made = task(priority=1)(make)
