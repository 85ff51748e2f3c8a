"""A Python task, which report.ts calls."""

import statistics

from pydantic import BaseModel

from batonq import task


class Summary(BaseModel):
    median: float
    outliers: list[float]


@task(isolate=True)
def summarize(amounts: list[float]) -> Summary:
    """Finds the amounts that are far from the median."""
    median = statistics.median(amounts)
    spread = statistics.median(abs(amount - median) for amount in amounts)
    outliers = [amount for amount in amounts if abs(amount - median) > 5 * spread]
    return Summary(median=median, outliers=outliers)
