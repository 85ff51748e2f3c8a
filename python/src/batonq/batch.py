"""What a batch task declares, and what its handler gets. See docs/batches.md."""

import inspect
from collections.abc import Awaitable, Callable
from functools import cached_property, wraps
from typing import Annotated, Any, Required, TypedDict, get_args, get_origin

from .batch_source import gives_no_outcome
from .context import JobContext, current_job
from .duration import Duration
from .errors import BatonError, Fatal, refuse
from .options import read_options
from .signature import Signature, signature_of
from .warn_once import warn_once

_MISSING = "the handler returned without calling item.succeed(result) or item.fail(error)"
_RETURNED = "a batch handler cannot return its results; call item.succeed(result) for each item"


class Batch(TypedDict, total=False):
    size: Required[Annotated[int, 1, 1_000]]
    """The most items in a batch."""
    wait: Annotated[Duration, 0, 3_600_000]
    """How long a job may wait for its batch to fill. Default: 0."""
    key: str
    """A template such as `${input.tenant}`. Only jobs with the same value share a batch."""


class _Declared(TypedDict):
    batch: Batch


def read_batch(task: str, given: object) -> dict[str, Any]:
    """Converts `batch` to its field in the task definition. The server checks the key template."""
    try:
        return read_options(_Declared, {"batch": given})
    except BatonError as error:
        example = 'batch={"size": 100, "wait": "1s", "key": "${input.tenant}"}'
        refuse(f'task "{task}": {error.message}; write it like {example}')


class BatchItem[In = Any, Out = Any]:
    """One job of a batch. It needs exactly one outcome, or its attempt fails."""

    def __init__(
        self,
        input: In,
        job: JobContext | None = None,
        encode: Callable[[Any], object] = lambda result: result,
    ) -> None:
        self.input: In = input
        self._job, self._encode = job, encode
        self._outcomes: list[tuple[object, BaseException | None]] = []

    @property
    def job(self) -> JobContext:
        """The context of this item's job, which a plain task gets from `current_job()`."""
        return self._job or current_job()

    @property
    def has_outcome(self) -> bool:
        return bool(self._outcomes)

    def succeed(self, result: Out | None = None) -> None:
        """Records the item's result. Call it only after the item's effect is committed.

        The success stands if the handler raises later, unless an `around` has `rolls_back`.
        """
        try:
            # Encode at once, because the handler may reuse the object for its next item.
            self._outcomes.append((self._encode(result), None))
        except Exception as error:
            self.fail(error)

    def fail(self, error: BaseException) -> None:
        """Fails the item's attempt, as if the handler of a single job had raised `error`."""
        raised = error if isinstance(error, BaseException) else RuntimeError(error)
        self._outcomes.append((None, raised))

    @property
    def _has_succeeded(self) -> bool:
        return any(error is None for _, error in self._outcomes)

    def _result(self, raised: BaseException | None) -> Any:
        """Returns the item's result or raises its error. `raised` is what the handler raised."""
        if not self._outcomes:
            raise BatonError("outcome_missing", _MISSING) if raised is None else raised
        if len(self._outcomes) > 1:
            message = "the handler gave the item two outcomes; check item.has_outcome first"
            raise BatonError("outcome_conflict", message)
        [(result, error)] = self._outcomes
        if error is not None:
            raise error
        return result


def call_handler(handler: Callable[..., Any], items: list[BatchItem]) -> Awaitable[None] | None:
    """Calls a batch handler, and fails its items for good if its code cannot give outcomes.

    Such a handler has already done its work, so each retry would repeat the effects.
    """

    def refuse_results(returned: object) -> None:
        if any(item.has_outcome for item in items):
            return
        if isinstance(returned, list) and any(one is not None for one in returned):
            code, message = "invalid_result", _RETURNED
        elif any(getattr(item._job, "stop_reason", None) for item in items):
            return
        elif gives_no_outcome(handler):
            code, message = "outcome_missing", _MISSING
        else:
            # A correct handler may also give no outcome at all, for example in an outage.
            name = getattr(handler, "__qualname__", type(handler).__name__)
            warn_once(f"{name}: {_MISSING} for any item. A retry repeats its effects")
            return
        for item in items:
            item.fail(Fatal(f"{message}. A redrive repeats the handler's effects", code=code))

    async def finish(running: Awaitable[object]) -> None:
        refuse_results(await running)

    if inspect.isawaitable(value := handler(list(items))):
        return finish(value)
    refuse_results(value)
    return None


class ItemSignature(Signature):
    """To callers, a handler of `list[BatchItem[In, Out]]` is `(input: In, /) -> Out`."""

    @cached_property
    def _signature(self) -> inspect.Signature:
        given = list(signature_of(self._function).parameters.values())
        listed = self._resolve(given[0].annotation) if len(given) == 1 else None
        item = BatchItem if listed is Any else next(iter(get_args(listed)), None)
        if (get_origin(item) or item) is not BatchItem:
            refuse(f"with batch, write {self._name}(items: list[BatchItem[Input, Output]])")
        taken, returned, *_ = *get_args(item), Any, Any
        sole = inspect.Parameter("input", inspect.Parameter.POSITIONAL_ONLY, annotation=taken)
        return inspect.Signature([sole], return_annotation=returned)


def alone(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Wraps a batch handler as the function of a single job, which runs as a batch of one."""

    def begin(input: object, /) -> Any:
        item: BatchItem = BatchItem(input)
        try:
            value = call_handler(handler, [item])
        except Exception as error:
            return item._result(error)
        return finish(item, value) if inspect.isawaitable(value) else item._result(None)

    async def finish(item: BatchItem, running: Any) -> Any:
        try:
            await running
        except BaseException as error:
            return item._result(error)
        return item._result(None)

    async def run(input: object, /) -> Any:
        return await begin(input)

    return wraps(handler)(run if inspect.iscoroutinefunction(handler) else begin)
