"""Pydantic's JSON Schema, minus the rules that a server would check differently than a worker."""

import enum
import re
from typing import Any

from pydantic.json_schema import GenerateJsonSchema

# Patterns that Rust, Python and JavaScript read alike: no escapes, dots, flags or set operations.
_PORTABLE = re.compile(
    r"(?!.*(?:\(\?|\[\[|--|\[\]|\[\^\]|[+*?}]\+))[\w^$\[\]{},+*?|() @:/#=-]*", re.A
)
_BOUNDS = ("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")
_EXACT_INTEGER_MAX = 2**53 - 1
_OF_TEXT = ("minLength", "maxLength", "pattern")


class ServerSchema(GenerateJsonSchema):
    def generate_inner(self, schema: Any) -> dict[str, Any]:
        has_validator = schema.get("type") in ("function-before", "function-wrap")
        if (has_validator and _is_of_user(schema["function"])) or _is_of_user(
            schema.get("serialization", {})
        ):
            return {}
        made = super().generate_inner(schema)
        changes = ("strip_whitespace", "to_lower", "to_upper")
        is_changed = schema.get("type") in ("bytes", "function-after", "chain") or any(
            schema.get(name) or getattr(self._config, f"str_{name}") for name in changes
        )
        for part in (made, *made.get("anyOf", ())):
            _loosen(part, _OF_TEXT if is_changed else ())
        return made

    def enum_schema(self, schema: Any) -> dict[str, Any]:
        made, kind = super().enum_schema(schema), schema["cls"]
        # Flags combine, and `_missing_` can take any value.
        if kind._missing_.__func__ is not enum.Enum._missing_.__func__:  # type: ignore[attr-defined]
            return {name: one for name, one in made.items() if name not in ("enum", "const")}
        return made

    def tagged_union_schema(self, schema: Any) -> dict[str, Any]:
        made = super().tagged_union_schema(schema)
        # The discriminator may be a function, so several members can match the JSON.
        return {"anyOf" if name == "oneOf" else name: one for name, one in made.items()}

    def model_schema(self, schema: Any) -> dict[str, Any]:
        made = super().model_schema(schema)
        fields = schema["cls"].model_fields.items()
        has_two_names = any(
            (field.validation_alias or name) != (field.serialization_alias or name)
            for name, field in fields
        )
        if has_two_names or "properties" not in made:
            made.pop("required", None)
            if made.get("additionalProperties") is False:
                del made["additionalProperties"]
        return made


def _is_of_user(holder: Any) -> bool:
    function = holder.get("function")
    while hasattr(function, "func"):
        function = function.func
    module = getattr(function, "__module__", None) or ""
    return function is not None and module.partition(".")[0] not in ("pydantic", "pydantic_core")


def _loosen(part: dict[str, Any], names: tuple[str, ...]) -> None:
    # A server reads numbers as doubles.
    large = [name for name in _BOUNDS if abs(part.get(name, 0)) > _EXACT_INTEGER_MAX]
    for name in (*names, *large, "multipleOf", "uniqueItems"):
        part.pop(name, None)
    if not _PORTABLE.fullmatch(part.get("pattern", "")):
        del part["pattern"]
    if not all(map(_PORTABLE.fullmatch, part.get("patternProperties", ()))):
        del part["patternProperties"]
