"""`@durable`, and its older form `@workflow`."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, Concatenate, Protocol, cast, overload

from typing_extensions import Unpack

from ..errors import refuse
from .workflow import DurableOptions, P, R, Workflow, WorkflowOptions

if TYPE_CHECKING:
    from .context import WorkflowContext


class _Decorator(Protocol):
    def __call__(
        self, function: "Callable[Concatenate[WorkflowContext, P], Awaitable[R]]", /
    ) -> Workflow[P, R]: ...


@overload
def durable(
    function: "Callable[Concatenate[WorkflowContext, P], Awaitable[R]]",
    /,
    **options: Unpack[DurableOptions],
) -> Workflow[P, R]: ...
@overload
def durable(**options: Unpack[DurableOptions]) -> _Decorator: ...
def durable(function: Any = None, /, **options: Any) -> Any:
    """Defines a durable function: `@durable`, or `@durable(timeout="1d")`."""
    if "strict" in options:
        refuse("@durable has no option strict: its stops are always strict")

    def define(function: Any) -> Workflow[..., Any]:
        made: Workflow[..., Any] = Workflow(function, cast(WorkflowOptions, options))
        made._rules, made.is_strict = "durable", True
        return made

    return define if function is None else define(function)


@overload
def workflow(
    function: "Callable[Concatenate[WorkflowContext, P], Awaitable[R]]",
    /,
    **options: Unpack[WorkflowOptions],
) -> Workflow[P, R]: ...
@overload
def workflow(**options: Unpack[WorkflowOptions]) -> _Decorator: ...
def workflow(function: Any = None, /, **options: Unpack[WorkflowOptions]) -> Any:
    """The older form of `durable`. See docs/older-functions.md."""
    if function is None:
        return lambda function: Workflow(function, options)
    return Workflow(function, options)
