def backoff(count: int, first: float, most: float) -> float:
    """A delay that doubles each time, up to a bound. `count` is the number of delays before it."""
    # In a long outage, the power would overflow.
    return min(most, first * 2.0 ** min(count, 64))
