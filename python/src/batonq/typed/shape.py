"""Converts between JSON and the values of one annotation. Pydantic is imported on first use."""

import json
from functools import cached_property, lru_cache, partial
from typing import TYPE_CHECKING, Any

from ..errors import BatonError, refuse
from ..json_text import check_unmasked, not_json, tagged_json, to_json
from ..marks import DATA_START, MARK, MARK_START, read_marked
from ..secret_text import with_references
from .binary import with_base64
from .declared import check_subclasses
from .difference import Changed, difference
from .drafts import best_draft, check_typed, write_json
from .forwarded import load_forwarded
from .marking import Level, Marking, is_binary, wrap
from .misreading import check_reading, may_misread
from .patches import with_patches
from .private_attributes import warn_of_private_attributes
from .records import replaced, without_iterators
from .restoring import SCALAR_NAMES, Restoring, unset_fields, without_marks
from .set_order import with_sorted_sets
from .zones import check_zones

if TYPE_CHECKING:
    from pydantic import ConfigDict, TypeAdapter

CONFIG: "ConfigDict" = {
    "ser_json_bytes": "base64",
    "val_json_bytes": "base64",
    "ser_json_inf_nan": "constants",
}
EXACT_TAG = "batonq:exact"
"""Tags a job whose result Python reads by its annotation. Other readers may not expect marks."""
DECLARED_TAG = "batonq:declared"
"""Tags a job that the older function form has called. The caller may get only annotated fields."""
OWN_TAGS = (EXACT_TAG, DECLARED_TAG)
_ISSUES_SHOWN_MAX = 5
_SCALARS = (type(None), bool, int, float, str)
_COMPOSED = ("model", "dataclass", "union", "tagged-union")


class Shape:
    """The converter of one annotation. `name`, such as `input`, names the value in errors."""

    def __init__(self, annotation: Any = Any) -> None:
        self._adapter: TypeAdapter[Any] | None = None
        self._annotation = annotation
        if annotation is not Any:
            import pydantic

            try:
                self._adapter = pydantic.TypeAdapter(annotation, config=CONFIG)
            except pydantic.PydanticUserError:
                # Models have a configuration of their own.
                self._adapter = pydantic.TypeAdapter(annotation)

    def encode(
        self, name: str, value: object, level: Level = "omit none", *, keeps_subclasses: bool = True
    ) -> bytes:
        """JSON from which `load` gives the value as Pydantic would give it to a function.

        Raises `Changed`, `Lossy`, and the errors of `dump` and `load`.
        """
        if value is None or (type(value) is self._annotation and type(value) in _SCALARS):
            text = write_json(name, value)
            if value is None:
                self.load(name, text)
            return text
        value = without_iterators(value)
        text = self._encode(name, value, level, keeps_subclasses=keeps_subclasses)
        if self.is_composed:
            warn_of_private_attributes(value, lambda: self.read_back(name, text))
        return text

    def _encode(self, name: str, value: object, level: Level, *, keeps_subclasses: bool) -> bytes:
        refusal = None
        try:
            text = self.dump(name, value)
            if not difference(value, self.read_back(name, text), name):
                return text
        except Exception as error:  # Validators can raise anything.
            refusal = error
        if name == "result" and level != "public" and self.is_composed:
            check_subclasses(shape_of, self, value, keeps_subclasses=keeps_subclasses)
        marked, change = best_draft(shape_of, self, name, value, level)
        if marked is not None:
            return marked
        raise refusal if refusal and not change else Changed(name, change or "it would change")

    def encode_result(
        self, value: object, *, is_exact: bool, keeps_subclasses: bool = True
    ) -> bytes:
        """Encodes a job's result.

        The work is already done, so with `is_exact`, a value that would change fails its reader
        instead of the job.
        """
        value = without_iterators(value)
        try:
            if is_exact and self._adapter is None:
                marking = Marking(shape_of, "types")
                marked = marking.mark("result", value, self.plain(value), self)
                check_typed("result", marking)
                check_zones("result", value)
                return to_json("result", marked)
            return self.encode(
                "result", value, "mark" if is_exact else "public", keeps_subclasses=keeps_subclasses
            )
        except Changed as change:
            text = self.dump("result", value)
            if is_exact:
                return to_json("result", wrap(json.loads(text), lost=change.message))
            refuse(change.message)
        except Exception as error:
            if isinstance(error, BatonError) and error.code != "invalid_result":
                raise
            return self.dump("result", value)

    def dump(self, name: str, value: object) -> bytes:
        """Plain JSON. Raises `invalid_argument` if the value has none."""
        if self._adapter is None or value is None:
            return write_json(name, value)
        try:
            plain = self._plain(value)
            has_sets = not self._kinds.isdisjoint(("set", "frozenset"))
            return write_json(name, with_sorted_sets(value, plain) if has_sets else plain)
        except (TypeError, ValueError, RecursionError) as error:
            raise not_json(name, error) from None

    def plain(self, value: object) -> Any:
        """Returns the JSON value. Blanks bytes that a model cannot write; `Marking` adds them."""
        if self._adapter is None:
            return json.loads(tagged_json("value", value))
        try:
            return self._plain(value)
        except ValueError:
            return self._plain(replaced(value, lambda one: b"" if is_binary(one) else one))

    def _plain(self, value: object) -> Any:
        assert self._adapter is not None
        plain = self._adapter.dump_python(
            value, mode="json", by_alias=True, round_trip=True, warnings=False
        )
        check_unmasked(value, plain)
        return with_base64(value, plain, can_mark=True) if "bytes" in self._kinds else plain

    def convert(self, value: object) -> Any:
        """Validates a Python value, or JSON in which some members are Python values."""
        if self._adapter is None:
            return value
        return self._adapter.validate_python(value, strict=False)

    def read_back(self, name: str, text: bytes) -> Any:
        return self.read(name, with_references(text))

    def read(self, name: str, text: bytes, *, predates_upgrade: bool = False) -> Any:
        """`load` for JSON that any language may have written. It also raises `Misread`.

        Release 0.5 wrote a model's bytes as text, and refused no such reading. So JSON that the
        server has stored before its upgrade is not checked, and keeps its meaning.
        """
        value = self.load(name, text)
        if not predates_upgrade and may_misread(self._kinds, text):
            whole = self._load_eagerly(name, text) if "generator" in self._kinds else value
            check_reading(name, whole, text, getattr(self._annotation, "__pydantic_config__", {}))
        return value

    def _load_eagerly(self, name: str, text: bytes) -> Any:
        """Pydantic reads an `Iterable` lazily, and only once. So the check needs a second copy."""
        from pydantic import ValidationError

        try:
            return without_iterators(self.load(name, text))
        except ValidationError as error:
            raise _invalid(name, error) from None

    def load(self, name: str, text: bytes) -> Any:
        """For JSON that Python has written, such as the result of a step.

        Raises `invalid_input` or `invalid_result` if the JSON does not fit.
        """
        if self._adapter is not None and DATA_START in text and MARK_START not in text:
            load = partial(self._load, name)
            return load_forwarded(name, text, load, is_composed=self.is_composed)
        return self._load(name, text)

    def _load(self, name: str, text: bytes) -> Any:
        value = self._restore(name, text) if MARK_START in text else self._validate(name, text)
        if name == "result" and self._has_aliases:
            _check_aliases(value)
        return value

    def _restore(self, name: str, text: bytes, *, hints: bool = True) -> Any:
        marked = read_marked(text)
        if self._adapter is None and "lost" in _top_mark(marked):
            return without_marks(marked)
        restoring = Restoring(shape_of, self, hints=hints)
        try:
            if self._adapter is None and not _names_only_scalars(_top_mark(marked)):
                return without_marks(marked)
            value = restoring.restore(marked)
            if restoring.has_types:
                value = self.convert(value)
            else:
                value = self._validate(name, tagged_json(name, value))
            unset_fields(value, marked)
            return with_patches(value, marked)
        except (BatonError, LookupError, TypeError, ValueError, AttributeError) as error:
            if hints and b'"like"' in text:
                return self._restore(name, text, hints=False)
            if isinstance(error, BatonError):
                raise
            if hasattr(error, "errors"):
                raise _invalid(name, error) from None
            raise BatonError(f"invalid_{name}", f"{name}: {error}") from None

    @cached_property
    def is_composed(self) -> bool:
        """Whether its values can need marks."""
        return not self._kinds.isdisjoint(_COMPOSED)

    @cached_property
    def _kinds(self) -> set[str]:
        return {node["type"] for node in self.nodes()}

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
        """All parts of Pydantic's schema, its root first."""
        return self._nodes

    @cached_property
    def _nodes(self) -> list[dict[str, Any]]:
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

        from .json_schema import ServerSchema

        try:
            schema = self._adapter.json_schema(schema_generator=ServerSchema)
            to_json("schema", schema)
        except pydantic.PydanticUserError, BatonError:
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


def _top_mark(marked: Any) -> Any:
    mark = marked.get(MARK) if isinstance(marked, dict) else None
    return mark if isinstance(mark, dict) else {}


def _names_only_scalars(mark: Any) -> bool:
    """Whether a mark names only standard types, which a reader needs no annotation for."""
    return "types" in mark and all(one[1] in SCALAR_NAMES for one in mark["types"])


def _check_aliases(read: Any) -> None:
    """Refuses a field that got its default because it is written under an alias it cannot read."""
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


def _invalid(name: str, error: Any) -> BatonError:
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
