"""Results of steps as JSON. The function always gets one that is rebuilt from its record."""

import inspect
import json
from collections.abc import Awaitable, Callable, Coroutine
from functools import lru_cache, partial
from types import SimpleNamespace
from typing import Any, NamedTuple, get_args, get_origin, get_type_hints

from ..errors import refuse
from ..gen.wire import StepRecord
from ..json_text import not_json
from ..typed.shape import Shape, shape_of

_SCALARS = (type(None), int, float, str)


class ResultType(NamedTuple):
    """Encodes and decodes the result of a step. None is recorded as no output."""

    shape: Shape

    def encode(self, value: object) -> bytes | None:
        """Raises unless the value can be rebuilt."""
        if self.shape is UNTYPED.shape and not isinstance(value, _SCALARS):
            # A Decimal would come back as a string, and the function would compute with that.
            try:
                json.dumps(value)
            except TypeError as error:
                raise not_json("result", f"{error}; annotate it, or pass returns=") from None
        text = self.shape.encode("result", value, "omit")
        return None if value is None else text

    def decode(
        self, text: bytes | None, kind: str = "step", *, predates_upgrade: bool = False
    ) -> Any:
        """Raises `invalid_result`. Kinds other than `step` may hold JSON from any language."""
        if kind == "step":
            return self.shape.load("result", text or b"null")
        return self.shape.read("result", text or b"null", predates_upgrade=predates_upgrade)

    def of_record(self, record: StepRecord, kind: str) -> Any:
        return self.decode(record.output, kind, predates_upgrade=record.predates_upgrade)


UNTYPED = ResultType(Shape())


def result_type(annotation: Any) -> ResultType:
    """The result type for an annotation. Without one, the result is plain JSON."""
    return UNTYPED if annotation is None else ResultType(shape_of(annotation))


def result_type_of(code: Callable[..., Any]) -> ResultType:
    """The result type that the return annotation of `code` declares."""
    while isinstance(code, partial):
        code = code.func
    if hasattr(code, "__wrapped__"):
        code = inspect.unwrap(code)
    if isinstance(code, type):
        return result_type(code)
    try:
        annotation = getattr(code, "__annotations__", {}).get("return")
        if annotation is None or type(annotation) is type:
            return result_type(annotation)
        scope = _Globals(getattr(code, "__globals__", _NO_GLOBALS))
        try:
            return _resolve(annotation, scope)
        except TypeError:
            return _resolve.__wrapped__(annotation, scope)
    except NameError as error:
        refuse(f"cannot read the return annotation of {code!r}: {error}; pass returns=")


_NO_GLOBALS: dict[str, Any] = {}


class _Globals:
    """A cache key for a module's globals. A function would miss: each run makes new closures."""

    def __init__(self, names: dict[str, Any]) -> None:
        self.names = names

    def __hash__(self) -> int:
        return id(self.names)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Globals) and other.names is self.names


@lru_cache(maxsize=1_000)
def _resolve(annotation: Any, scope: _Globals) -> ResultType:
    holder = SimpleNamespace(__annotations__={"it": annotation})
    hint = get_type_hints(holder, scope.names, include_extras=True)["it"]
    return result_type(get_args(hint)[-1] if get_origin(hint) in (Awaitable, Coroutine) else hint)
