"""The decorators of `batonq.v2`. Type checkers see the signatures of those in `batonq`."""

from typing import Any

import batonq

from ..defaults import V2


def task(function: Any = None, /, **options: Any) -> Any:
    """Defines a task: `@task`, or `@task(max_attempts=5)`. Its annotations are its schema."""
    return _decorate(batonq.task(**options), function)


def durable(function: Any = None, /, **options: Any) -> Any:
    """Defines a durable function: `@durable`, or `@durable(timeout="1d")`."""
    return batonq.durable(function, **options)


def _decorate(original: Any, function: Any) -> Any:
    def define(function: Any) -> Any:
        return original(function)._use_defaults(V2)

    return define if function is None else define(function)
