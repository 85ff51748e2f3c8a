"""Converts between the arguments of a Python function and the JSON input of a job or run.

The input is an object with the arguments by name. A sole parameter that is a Pydantic model, or
positional-only, is the whole input.
"""

import inspect
import json
from annotationlib import Format
from collections.abc import Callable, Container, Mapping, Sequence
from contextlib import suppress
from copy import copy
from functools import cached_property
from inspect import Parameter
from types import GenericAlias, SimpleNamespace
from typing import Annotated, Any, NotRequired, TypedDict, get_args, get_origin, get_type_hints

from .errors import BatonError, refuse
from .json_text import not_json, to_json
from .marks import MARK, NAME, read_marked
from .typed.drafts import Lossy
from .typed.marking import Level
from .typed.shape import CONFIG, Shape, shape_of


class Signature:
    """A function's signature. Annotations are read on first use, so forward references work."""

    def __init__(self, function: Callable[..., Any], *, skip: int = 0) -> None:
        """`skip` counts leading parameters that are not input, such as a context."""
        self._function = function
        self._skip = skip
        self._name = getattr(function, "__name__", "the function")

    def input_of(
        self, args: Sequence[Any], kwargs: Mapping[str, Any], level: Level = "mark"
    ) -> Any:
        """The JSON value of a call, checked as its worker will check it."""
        given = self._bind(args, kwargs)
        for name in given.keys() & self._untyped:
            try:
                json.dumps(given[name])
            except (TypeError, ValueError, RecursionError) as error:
                advice = self._unreadable.get(name, "annotate the parameter")
                raise not_json(f"input.{name}", f"{error}; {advice}") from None
        if self._whole and not given:
            return None
        rest = given.pop(self._rest.name, None) if self._rest else None
        sent = given[self._whole.name] if self._whole else given
        value = read_marked(self._input.encode("input", sent, level))
        if not rest:
            return value
        if taken := rest.keys() & self._named:
            refuse(f"{self._name}(): the keyword {min(taken)} is also the name of a parameter")
        more = read_marked(self._rest_shape.encode("input", rest))
        types = [*value.get(MARK, {}).get("types", ()), *more.get(MARK, {}).get("types", ())]
        return {**value, **more, **({MARK: {"types": types}} if types else {})}

    def json_of(self, input: Any) -> Any:
        """The JSON value of a whole input that may have models in it."""
        if type(input) is dict and all(type(one) in (str, int) for one in input.values()):
            return input
        try:
            json.dumps(input)
        except TypeError, ValueError, RecursionError:
            return read_marked(self._input.encode("input", input))
        return input

    def with_marked_input(self, schedule: Mapping[str, Any]) -> Mapping[str, Any]:
        """Returns a schedule's options, with marks in the input if its classes need them."""
        # Work on a copy, or `self` would cache a forward reference as unreadable. Errors are
        # ignored, because a template such as `${tick.nominalTime}` need not fit its annotation.
        try:
            marked = copy(self).json_of(schedule.get("input"))
        except Lossy:
            raise
        except BatonError, NameError, TypeError:
            return schedule
        return {**schedule, "input": marked} if _names_types(marked) else schedule

    def _bind(self, args: Sequence[Any], kwargs: Mapping[str, Any]) -> dict[str, Any]:
        """Binds the arguments. A decorator may supply parameters with unknown or non-JSON types."""
        for signature in self._callable_as:
            try:
                return signature.bind(*args, **kwargs).arguments
            except TypeError as error:
                message = f"{self._name}(): {error}"
        raise BatonError("invalid_input", message)

    def arguments_of(self, text: bytes) -> tuple[list[Any], dict[str, Any]]:
        """Returns the `args` and `kwargs` for an input's JSON. Raises `invalid_input`."""
        return self.split(self.value_of(text))

    def value_of(self, text: bytes, *, predates_upgrade: bool = False) -> Any:
        """The whole input, or the arguments by name. Raises `invalid_input`."""

        def read(shape: Shape, part: bytes) -> Any:
            return shape.read("input", part, predates_upgrade=predates_upgrade)

        is_absent = text in (b"", b"null")
        if self._whole is not None:
            if is_absent and self._whole.default is not Parameter.empty:
                return self._whole.default
            return read(self._input, text or b"null")
        if is_absent or not self._rest:
            return read(self._input, b"{}" if is_absent else text)
        given = read_marked(text)
        if not isinstance(given, dict):
            return read(self._input, text)
        named, rest = (_part(given, self._named, is_in=is_in) for is_in in (True, False))
        return {**read(self._input, named), **read(self._rest_shape, rest)}

    def unvalidated(self, text: bytes) -> Any:
        """Like `value_of`, as plain JSON."""
        value = read_marked(text or b"null")
        return {} if value is None and self._whole is None else value

    def with_defaults(self, value: Any) -> Any:
        """Adds the parameters' defaults to a result of `value_of`."""
        given = (one for one in self._parameters if one.default is not Parameter.empty)
        return value if self._whole else {**{one.name: one.default for one in given}, **value}

    @property
    def is_whole(self) -> bool:
        """Whether a sole parameter takes the whole input."""
        return self._whole is not None

    @cached_property
    def schema_nodes(self) -> list[dict[str, Any]]:
        """All parts of Pydantic's schemas of the input."""
        return [*self._input.nodes(), *(self._rest_shape.nodes() if self._rest else ())]

    def split(self, value: Any) -> tuple[list[Any], dict[str, Any]]:
        """Splits a result of `value_of` into `args` and `kwargs`. May mutate `value`."""
        if self._whole is not None:
            return [value], {}
        kwargs = value
        args: list[Any] = []
        for parameter in self._positional:
            # A decorator supplies this parameter, so pass the rest by name, unless `*args` follow.
            if parameter.name in self._supplied and parameter.name not in kwargs:
                if self._star in kwargs:
                    continue
                break
            if parameter.kind is Parameter.VAR_POSITIONAL:
                args += kwargs.pop(parameter.name, ())
            elif parameter.name in kwargs or parameter.default is not Parameter.empty:
                args.append(kwargs.pop(parameter.name, parameter.default))
            else:
                # This happens only if another version of the code has validated the input.
                raise TypeError(f"the input of {self._name}() lacks {parameter.name}")
        return args, kwargs

    def result_of(self, value: Any, *, predates_upgrade: bool = False) -> Any:
        """Rebuilds a result from its JSON value. Raises `invalid_result`."""
        return self.result.read(
            "result", to_json("result", value), predates_upgrade=predates_upgrade
        )

    @cached_property
    def result(self) -> Shape:
        try:
            return shape_of(self._resolve(self._signature.return_annotation))
        except NameError:
            return Shape()

    @cached_property
    def schema(self) -> dict[str, Any] | None:
        """JSON Schema of the input. A server leaves an input with marks to its worker."""
        schema = self._plain_schema()
        is_composed = self._input.is_composed or (self._rest and self._rest_shape.is_composed)
        return {**schema, "x-workerChecks": NAME} if schema and is_composed else schema

    def _plain_schema(self) -> dict[str, Any] | None:
        schema = self._input.schema()
        if schema and self._whole is None:
            rest = schema["$defs"]
            schema = rest.pop(schema["anyOf"][0]["$ref"].rpartition("/")[2])
            kind = "object" if schema.get("required") else ["object", "null"]
            return {**schema, "type": kind, **({"$defs": rest} if rest else {})}
        if schema and self._whole and self._whole.default is not Parameter.empty:
            return {"$defs": schema.pop("$defs", {}), "anyOf": [schema, {"type": "null"}]}
        return schema

    @cached_property
    def _signature(self) -> inspect.Signature:
        signature = signature_of(self._function)
        return signature.replace(parameters=list(signature.parameters.values())[self._skip :])

    @cached_property
    def _callable_as(self) -> list[inspect.Signature]:
        def without(names: Container[str]) -> inspect.Signature:
            given = self._signature.parameters.values()
            return self._signature.replace(parameters=[it for it in given if it.name not in names])

        return [without(self._supplied - self._unreadable.keys()), without(self._supplied)]

    @cached_property
    def _unreadable(self) -> dict[str, str]:
        """Advice for the parameters whose types exist only for type checkers."""
        advice = {}
        for one in self._signature.parameters.values():
            try:
                self._resolve(one.annotation)
            except NameError as error:
                advice[one.name] = f"{error} in its module at run time; import it"
        return advice

    @cached_property
    def _supplied(self) -> set[str]:
        if not hasattr(self._function, "__wrapped__"):
            return set()
        return {
            one.name
            for one in self._signature.parameters.values()
            if one.name in self._unreadable or not _has_json(self._resolve(one.annotation))
        }

    @cached_property
    def _parameters(self) -> list[Parameter]:
        unknown = {*self._unreadable, *self._supplied}
        return [
            one.replace(annotation=Any if one.name in unknown else self._resolve(one.annotation))
            for one in self._signature.parameters.values()
        ]

    @cached_property
    def _untyped(self) -> set[str]:
        """The parameters without a usable annotation, which would get dates or models as JSON."""
        given = self._signature.parameters.values()
        return {one.name for one in given if one.annotation is Parameter.empty} | {
            *self._unreadable
        }

    @cached_property
    def _star(self) -> str:
        """The name of the `*args` parameter, or ""."""
        return next((it.name for it in self._positional if it.kind is Parameter.VAR_POSITIONAL), "")

    @cached_property
    def _positional(self) -> list[Parameter]:
        return [one for one in self._parameters if one.kind <= Parameter.VAR_POSITIONAL]

    @cached_property
    def _whole(self) -> Parameter | None:
        if len(self._parameters) != 1 or self._supplied:
            return None
        [sole] = self._parameters
        kind = sole.annotation
        kind = get_args(kind)[0] if get_origin(kind) is Annotated else kind
        is_model = hasattr(kind, "model_fields") and sole.kind is Parameter.POSITIONAL_OR_KEYWORD
        return sole if is_model or sole.kind is Parameter.POSITIONAL_ONLY else None

    @cached_property
    def _input(self) -> Shape:
        from pydantic import PydanticUserError
        from pydantic.fields import FieldInfo

        fields: dict[str, Any] = {}
        for one in self._parameters:
            if isinstance(one.default, FieldInfo):
                refuse(f"{self._name}(): write {one.name}: Annotated[..., Field(...)]")
            if one.kind is Parameter.VAR_POSITIONAL:
                fields[one.name] = NotRequired[GenericAlias(tuple, (one.annotation, ...))]
            elif one.kind is not Parameter.VAR_KEYWORD:
                is_required = one.default is Parameter.empty and one.name not in self._supplied
                kind = one.annotation | None if one.default is None else one.annotation
                fields[one.name] = kind if is_required else NotRequired[kind]
        make: Any = TypedDict
        arguments = make("Arguments", fields)
        # A worker that ignored a new argument, such as `dry_run`, would do the wrong work.
        extra = "allow" if self._rest else "forbid"
        arguments.__pydantic_config__ = {**CONFIG, "extra": extra}
        try:
            # Only an adapter's own configuration decides how bytes are written.
            return Shape(self._whole.annotation if self._whole else arguments | None)
        except PydanticUserError as error:
            reason = str(error).partition(". ")[0]
        refuse(f"the parameters of {self._name}() must have a JSON form, such as an id: {reason}")

    @cached_property
    def _rest(self) -> Parameter | None:
        """The `**kwargs` parameter, if there is one."""
        return next((one for one in self._parameters if one.kind is Parameter.VAR_KEYWORD), None)

    @cached_property
    def _named(self) -> set[str]:
        return {one.name for one in self._parameters if one is not self._rest}

    @cached_property
    def _rest_shape(self) -> Shape:
        return shape_of(GenericAlias(dict, (str, self._rest and self._rest.annotation)))

    def _resolve(self, annotation: Any) -> Any:
        if annotation is Parameter.empty:
            return Any
        scope = getattr(inspect.unwrap(self._function), "__globals__", {})
        holder = SimpleNamespace(__annotations__={"it": annotation})
        return get_type_hints(holder, scope, include_extras=True)["it"]


def signature_of(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """`inspect.signature`, except that an undefined annotation does not raise."""
    return inspect.signature(
        function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF
    )


def _has_json(annotation: Any) -> bool:
    return annotation is Any or bool(shape_of(annotation).nodes())


def _names_types(marked: Any) -> bool:
    """Whether the marks name any class. Without them, the JSON could be read as another class."""
    if isinstance(marked, dict):
        return "types" in marked.get(MARK, ()) or any(map(_names_types, marked.values()))
    return isinstance(marked, list) and any(map(_names_types, marked))


def _part(given: dict[str, Any], names: set[str], *, is_in: bool) -> bytes:
    """The arguments that have a parameter of their own, or the others, with their marks."""
    part = {name: one for name, one in given.items() if (name in names) is is_in and name != MARK}
    with suppress(LookupError, TypeError):
        if types := [one for one in given[MARK]["types"] if one[0][0] in part]:
            part[MARK] = {"types": types}
    return to_json("input", part)
