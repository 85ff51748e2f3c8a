"""What to use in place of Celery's names, for error messages."""

_INSTEAD = {
    "delay": "enqueue(...)",
    "apply_async": "using(...).enqueue(...)",
    "s si signature": "prepare(...)",
    "retry": "raise RetryAfter(delay)",
    "bind request update_state": "current_job()",
    "countdown": "delay",
    "eta": "run_at",
    "expires": "queue_timeout",
    "time_limit soft_time_limit": "attempt_timeout",
    "max_retries autoretry_for": "max_attempts; every exception but Fatal is retried",
    "retry_backoff default_retry_delay": 'retry={"base": ...}',
    "rate_limit": "limits",
    "concurrency": "slots",
    "ready state status successful failed": "get().state",
    "revoke": "cancel()",
    "wait": "result()",
}


def advice(name: str) -> str:
    """Returns a suffix such as `; use run_at` for a Celery name, and "" for any other name."""
    return next((f"; use {own}" for names, own in _INSTEAD.items() if name in names.split()), "")


def missing_attribute(owner: object, name: str) -> None:
    """A `__getattr__` with that advice. Hide it from type checkers, or any name passes."""
    raise AttributeError(f"{type(owner).__name__!r} object has no attribute {name!r}{advice(name)}")
