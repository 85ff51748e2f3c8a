"""Passes an attempt through middleware, which cannot repeat its effect or hide its outcome."""

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack
from typing import Any

from ..context import AroundStep, StepInfo
from ..job_error import message_of


async def around_step(around: AroundStep, step: StepInfo, run: Callable[[], Awaitable[Any]]) -> Any:
    """Runs an attempt inside `around`, which may replace its error, for example by a `Fatal`."""
    result: tuple[Any, ...] = ()
    failure: BaseException | None = None
    try:
        async with AsyncExitStack() as stack:
            manager = around(step)
            if isinstance(manager, AbstractAsyncContextManager):
                await stack.enter_async_context(manager)
            else:
                stack.enter_context(manager)
            try:
                result = (await run(),)
            except BaseException as error:
                failure = error
                raise
    except Exception as error:
        if not result:
            raise
        step.log.warning("around_step failed after %s succeeded: %s", step.name, message_of(error))
    if failure is not None:
        raise failure
    return result[0]
