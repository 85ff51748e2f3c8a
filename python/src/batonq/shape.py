"""Converts between JSON and the values of one annotation. Pydantic is imported on first use."""

import json
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, Any

from .errors import BatonError
from .json_text import check_unmasked, not_json, tagged_json, to_json

if TYPE_CHECKING:
    from pydantic import ConfigDict, TypeAdapter, ValidationError

CONFIG: "ConfigDict" = {
    "ser_json_bytes": "base64",
    "val_json_bytes": "base64",
    "ser_json_inf_nan": "constants",
}
_ISSUES_SHOWN_MAX = 5


class Shape:
    """In its methods, `name` is `input` or `result`. It begins the messages of errors."""

    def __init__(self, annotation: Any = Any) -> None:
        self._adapter: TypeAdapter[Any] | None = None
        if annotation is not Any:
            import pydantic

            try:
                self._adapter = pydantic.TypeAdapter(annotation, config=CONFIG)
            except pydantic.PydanticUserError:
                # Models have a configuration of their own.
                self._adapter = pydantic.TypeAdapter(annotation)

    def dump(self, name: str, value: object) -> bytes:
        """Raises `invalid_argument` if the value has no JSON."""
        write = tagged_json if name == "input" else to_json
        if self._adapter is None or value is None:
            return write(name, value)
        try:
            plain = self._adapter.dump_python(
                value, mode="json", by_alias=True, round_trip=True, warnings=False
            )
            check_unmasked(value, plain)
        except (TypeError, ValueError, RecursionError) as error:
            raise not_json(name, error) from None
        return write(name, plain)

    def load(self, name: str, text: bytes) -> Any:
        """Raises `invalid_input` or `invalid_result` if the JSON does not fit."""
        value = self._validate(name, text)
        if name == "result" and self._has_aliases:
            _check_aliases(value)
        return value

    @cached_property
    def _has_aliases(self) -> bool:
        return self._adapter is not None and "serialization_alias" in repr(
            self._adapter.core_schema
        )

    def _validate(self, name: str, text: bytes) -> Any:
        if self._adapter is None:
            return json.loads(text)
        try:
            return self._adapter.validate_json(text)
        except ValueError as error:
            refusal: Any = error
        if refusal.errors()[0]["type"] == "json_invalid":
            # Pydantic's parser refuses lone surrogates, which JSON allows.
            value = json.loads(text)
            try:
                return self._adapter.validate_python(value)
            except ValueError as error:
                refusal = error
        raise _invalid(name, refusal)

    def nodes(self) -> list[dict[str, Any]]:
        """All parts of Pydantic's schema."""
        seen: dict[int, Any] = {}
        parts: list[Any] = [self._adapter.core_schema] if self._adapter else []
        for part in parts:
            if isinstance(part, dict | list | tuple) and id(part) not in seen:
                seen[id(part)] = part
                parts += part.values() if isinstance(part, dict) else part
        return [
            one for one in seen.values() if isinstance(one, dict) and type(one.get("type")) is str
        ]

    def schema(self) -> dict[str, Any] | None:
        """Its JSON Schema, if it has one."""
        if self._adapter is None:
            return None
        import pydantic

        try:
            schema = self._adapter.json_schema()
            to_json("schema", schema)
        except (pydantic.PydanticUserError, BatonError):
            return None
        return schema


def shape_of(annotation: Any) -> Shape:
    """Cached. The values of a type that Pydantic does not know stay plain JSON."""
    try:
        return _shape_of(annotation)
    except TypeError:
        return _shape_of.__wrapped__(annotation)


@lru_cache(maxsize=1_000)
def _shape_of(annotation: Any) -> Shape:
    import pydantic

    try:
        return Shape(annotation)
    except pydantic.PydanticUserError:
        return Shape()


def check_fields(name: str, sent: Any, read: Any) -> None:
    """Refuses a model whose field would come back as its default, as one with `exclude` does."""
    if isinstance(sent, dict) and isinstance(read, dict):
        sent, read = list(sent.values()), [read.get(key) for key in sent]
    elif type(sent) is type(read) and hasattr(sent, "model_fields_set"):
        for field in sent.model_fields_set - read.model_fields_set:
            if getattr(sent, field) != getattr(read, field, None):
                place = f"{type(sent).__name__}.{field}"
                raise not_json(name, f"{place} would be lost; check its aliases and `exclude`")
        check_fields(name, vars(sent), vars(read))
    if isinstance(sent, list | tuple) and isinstance(read, list | tuple):
        for one, other in zip(sent, read, strict=False):
            if not isinstance(one, str | int | float):
                check_fields(name, one, other)


def _check_aliases(read: Any) -> None:
    """Refuses a field that has its default because it is written under a name that it ignores."""
    if hasattr(read, "model_fields_set"):
        for name, field in type(read).model_fields.items():
            is_one_way = field.serialization_alias not in (None, field.validation_alias or name)
            if is_one_way and not field.exclude and name not in read.model_fields_set:
                message = (
                    f"{type(read).__name__}.{name} would be lost; give it one alias for both ways"
                )
                raise BatonError("invalid_result", message)
        read = vars(read)
    if isinstance(read, dict | list | tuple):
        for member in read.values() if isinstance(read, dict) else read:
            _check_aliases(member)


def _invalid(name: str, error: "ValidationError") -> BatonError:
    issues = error.errors()[:_ISSUES_SHOWN_MAX]
    texts = [
        name
        + "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in issue["loc"])
        + f": {issue['msg']}"
        for issue in issues
    ]
    if more := error.error_count() - len(issues):
        texts.append(f"and {more} more")
    details = [{"path": list(issue["loc"]), "message": issue["msg"]} for issue in issues]
    return BatonError(f"invalid_{name}", "; ".join(texts), {"issues": details})
