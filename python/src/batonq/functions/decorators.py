"""`@durable`."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Concatenate, Protocol, Unpack, overload

from .workflow import DurableOptions, Workflow

if TYPE_CHECKING:
    from .context import WorkflowContext


class _Decorator(Protocol):
    def __call__[**P, R](
        self, function: "Callable[Concatenate[WorkflowContext, P], Awaitable[R]]", /
    ) -> Workflow[P, R]: ...


@overload
def durable[**P, R](
    function: "Callable[Concatenate[WorkflowContext, P], Awaitable[R]]",
    /,
    **options: Unpack[DurableOptions],
) -> Workflow[P, R]: ...
@overload
def durable(**options: Unpack[DurableOptions]) -> _Decorator: ...
def durable(function: Any = None, /, **options: Unpack[DurableOptions]) -> Any:
    """Defines a durable function: `@durable`, or `@durable(timeout="1d")`."""
    if function is None:
        return lambda function: Workflow(function, options)
    return Workflow(function, options)
