"""Adds marks to JSON, for the classes and unset fields that an annotation cannot tell a reader."""

from base64 import b64encode
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from inspect import isabstract
from typing import Any, Literal, Protocol, get_origin

from ..marks import MARK
from .binary import NeedsMark
from .difference import Leeway
from .patches import SEPARATOR
from .records import fields_of, is_model, is_record, key_of, name_of, reads_unknown_members
from .restoring import SCALAR_NAMES
from .set_order import sort_key

Node = Mapping[str, Any]
Path = tuple[str | int, ...]
Level = Literal["public", "omit", "omit none", "set", "patch", "mark", "types"]
"""How much the marks say. `public` says nothing about unset fields, `mark` lists them, and `types`
also names the classes. `patch` is `mark` for a message: it also names the fields that a reader
without the class must not merge.

`omit`, `omit none` and `set` put no mark into a closed model (see `reads_unknown_members`). They
omit all its unset fields, only those that are None, or none of them, respectively. Bytes that their
class would misread get a mark at all levels.
"""

_NATIVE = (type(None), bool, int, float, str)
_COLLECTIONS = (list, tuple, set, frozenset, deque)
_ANY: Node = {"type": "any"}


class Layout(Protocol):
    def nodes(self) -> list[dict[str, Any]]: ...
    def plain(self, value: object) -> Any: ...


class Marking:
    """One walk over a value, its JSON and Pydantic's schema."""

    def __init__(
        self,
        layout_of: Callable[[type], Layout],
        level: Level,
        *,
        is_public: bool = False,
        finds_wider: bool = False,
    ) -> None:
        self.untyped: dict[int, str] = {}
        """By `id`, the paths of values that lose their type because none is declared."""
        self.now_set: list[str] = []
        """The unset fields that arrive as set."""
        self._wider: dict[int, tuple[type, type]] = {}
        self._whole: set[int] = set()
        self._all_set: set[int] = set()
        self._ambiguous: set[int] = set()
        self._layout_of = layout_of
        self._level = level
        self._is_public = is_public
        self._finds_wider = finds_wider
        self._named: dict[str, Node] = {}

    @property
    def leeway(self) -> Leeway:
        return Leeway(self.untyped, self._ambiguous, self._all_set, [])

    def wider_records(self) -> dict[int, tuple[type, type]]:
        """By `id`, the class and declared base of each record whose mark would add fields."""
        return {at: kinds for at, kinds in self._wider.items() if at not in self._whole}

    def mark(self, name: str, value: object, plain: Any, layout: Layout) -> Any:
        """Adds the marks, and mutates `plain`.

        Without an annotation, the level `types` also marks dates and similar scalars.
        """
        types: list[Any] = []
        self._keeps_scalars = self._level == "types" and not layout.nodes()
        plain = self._visit(value, plain, self._root(layout), types, (), name)
        if not types:
            return plain
        return (
            {**plain, MARK: {"types": types}}
            if isinstance(plain, dict)
            else wrap(plain, types=types)
        )

    def _root(self, layout: Layout) -> list[Node]:
        nodes = layout.nodes()
        self._named.update((node["ref"], node) for node in nodes if "ref" in node)
        return choices(nodes[0] if nodes else _ANY, self._named)

    def _visit(
        self, value: Any, plain: Any, options: list[Node], types: list[Any], path: Path, place: str
    ) -> Any:
        """Marks one value. `types` and `path` are relative to the enclosing record."""
        is_untyped = bool(options) and all(one["type"] == "any" for one in options)
        is_ambiguous = len(options) > 1 and not is_untyped and value is not None
        is_kept = self._keeps_scalars and type(value) not in _COLLECTIONS
        if is_untyped and is_kept and name_of(type(value)) in SCALAR_NAMES:
            is_untyped, is_ambiguous = False, type(value) not in (*_NATIVE, dict)
        if is_untyped and type(value) not in (*_NATIVE, list, dict):
            self._note_untyped(value, plain, place)
            return plain
        if is_record(value):
            return self._visit_record(value, plain, options, types, path, place)
        if isinstance(value, Mapping) and isinstance(plain, dict):
            self._visit_mapping(value, plain, options, types, path, place)
        elif isinstance(value, _COLLECTIONS) and isinstance(plain, list):
            types_before = len(types)
            for at, one in enumerate(value if len(value) == len(plain) else ()):
                inner = self._inner(options, lambda node: _item(node, at))  # noqa: B023
                plain[at] = self._visit(one, plain[at], inner, types, (*path, at), f"{place}[]")
            if isinstance(value, set | frozenset):
                types[types_before:] = _sort_set(plain, types[types_before:], len(path))
        if is_ambiguous:
            self._ambiguous.add(id(value))
        is_marked = (is_ambiguous and type(value) is not list) or is_binary(value)
        if isinstance(plain, NeedsMark) or (is_marked and self._level == "types"):
            types.append([path, name_of(type(value))])
            return b64encode(value).decode() if type(value) is bytes else plain
        return plain

    def _visit_mapping(
        self, value: Any, plain: Any, options: list[Node], types: list[Any], path: Path, place: str
    ) -> None:
        keys = self._inner(options, lambda node: node.get("keys_schema", _ANY))
        if all(one["type"] == "any" for one in keys) and set(map(type, value)) - {str}:
            return self._note_untyped(value, plain, f"a key of {place}")
        if len(keys) > 1:
            self._ambiguous.update(map(id, value))
        is_named = any(one["type"] == "typed-dict" for one in options)
        pairs = zip(value, value if is_named else plain, strict=False)
        for own, key in list(pairs if is_named or len(value) == len(plain) else ()):
            if key in plain:
                inner = self._inner(options, lambda node: _member(node, key))  # noqa: B023
                # The keys of a dictionary without types serve as fields, so a refusal names them.
                is_field = is_named or all(one["type"] == "any" for one in inner)
                where = f"{place}.{key}" if is_field else f"{place}[]"
                plain[key] = self._visit(value[own], plain[key], inner, types, (*path, key), where)

    def _visit_record(
        self, value: Any, plain: Any, options: list[Node], types: list[Any], path: Path, place: str
    ) -> Any:
        kind, members = type(value), fields_of(value)
        unset = [name for name in members if is_model(value) and name not in value.model_fields_set]
        if self._is_public:
            unset = []
            self._all_set.add(id(value))
        declared = [one["cls"] for one in options if one.get("cls") in kind.__mro__]
        # A public result shows only what is declared: a subclass may have the hash of a password.
        if (options and not declared) or (self._is_public and declared and kind not in declared):
            self._note_untyped(value, plain, place)
            return plain
        same = [one for one in options if one.get("cls") is kind]
        is_named = self._level == "types" and (len(options) > 1 or not same or bool(unset))
        base = [one for one in kind.__mro__[1:] if one in declared and not same][:1]
        names = [name_of(one) for one in (kind, *base)]
        if same:
            self._whole.add(id(value))
        if is_named:
            layout = self._layout_of(kind)
            if (
                self._finds_wider
                and base
                and _hides_fields(base[0], plain, lambda: layout.plain(value))
            ):
                self._wider[id(value)] = kind, base[0]
                return plain
            plain, same = layout.plain(value), self._root(layout)
        elif not same:
            return plain
        fields, own = self._fields(same[0]), list[Any]()
        if getattr(kind, "__pydantic_root_model__", False):
            inner = choices(same[0]["schema"], self._named)
            plain = self._visit(value.root, plain, inner, types, path, place)
        elif isinstance(plain, dict):
            for name, one in members.items():
                if (key := key_of(value, name)) in plain and name in fields:
                    inner, where = choices(fields[name]["schema"], self._named), f"{place}.{name}"
                    plain[key] = self._visit(one, plain[key], inner, own, (key,), where)
            for key, one in (getattr(value, "__pydantic_extra__", None) or {}).items():
                self._visit(one, plain.get(key), [_ANY], own, (key,), f"{place}.{key}")
            is_closed, is_message = reads_unknown_members(value), self._level == "patch"
            hidden = _hide(value, plain, unset) if is_closed and is_message else []
            if is_closed and not is_message and self._level not in ("mark", "types"):
                self._omit(value, plain, unset)
                unset = []
            own += [[(), *names]] * is_named
            unset = [name for name in unset if key_of(value, name) in plain] + hidden
            mark: dict[str, Any] = {
                **({"unset": unset} if unset else {}),
                **({"types": own} if own else {}),
            }
            if mark and is_message and is_closed:
                mark["like"] = ""
            return {**plain, MARK: mark} if mark else plain
        types += [[path, *names]] * is_named
        return plain

    def _omit(self, model: Any, plain: dict[str, Any], unset: list[str]) -> None:
        self._all_set.add(id(model))
        for name in unset:
            key = key_of(model, name)
            if key not in plain or _is_tag(model, name):
                continue
            may_omit = self._level == "omit" or (self._level == "omit none" and plain[key] is None)
            if may_omit and _is_default(model, name):
                del plain[key]
            else:
                self.now_set.append(f"{type(model).__name__}.{name}")

    def _fields(self, record: Node) -> Mapping[str, Node]:
        inner = choices(record.get("schema", _ANY), self._named)
        fields = inner[0].get("fields", {}) if inner else {}
        return {one["name"]: one for one in fields} if isinstance(fields, list) else fields

    def _inner(self, options: list[Node], part: Callable[[Node], Node | None]) -> list[Node]:
        containers = (one for one in options if one["type"] in _CONTAINERS)
        parts = filter(None, map(part, containers))
        return [one for node in parts for one in choices(node, self._named)]

    def _note_untyped(self, value: object, plain: object, place: str) -> None:
        # A value that equals its JSON, such as a member of a string enum, loses nothing.
        is_equal = (value == plain) is True
        self.untyped[id(value)] = "" if is_equal else f"{place} ({type(value).__name__})"


_CONTAINERS = (
    *("any", "list", "tuple", "set", "frozenset", "deque", "generator"),
    *("dict", "typed-dict", "call"),
)


def choices(node: Node, named: Mapping[str, Node]) -> list[Node]:
    """The alternatives of a schema other than None, without validators and defaults."""
    kind = node["type"]
    if kind in ("union", "tagged-union"):
        given = node["choices"].values() if kind == "tagged-union" else node["choices"]
        parts = [one[0] if isinstance(one, tuple) else one for one in given]
    elif kind == "definition-ref":
        parts = [named[node["schema_ref"]]]
    elif inner := node.get("lax_schema") or node.get("json_schema") or node.get("schema"):
        # Pydantic describes a `Path` as a union of two forms of one class, so do not split it.
        if kind in ("model", "dataclass", "json") or (
            kind == "lax-or-strict" and inner["type"] == "union"
        ):
            return [node]
        parts = [inner]
    else:
        return [] if kind == "none" else [node]
    found = (one for part in parts if isinstance(part, dict) for one in choices(part, named))
    return list({id(one): one for one in found}.values())


def wrap(plain: object, **mark: object) -> dict[str, Any]:
    return {MARK: {**mark, "value": plain}}


def is_binary(value: object) -> bool:
    """Whether it is bytes that a model cannot write."""
    if type(value) is bytes:
        try:
            value.decode()
        except UnicodeError:
            return True
    return False


def _sort_set(plain: list[Any], types: list[Any], depth: int) -> list[Any]:
    """Sorts a set's JSON, and returns its `types` with the new indexes at `depth` of the paths."""
    own: list[list[Any]] = [[] for _ in plain]
    for path, *names in types:
        own[path[depth]].append((path[:depth], path[depth + 1 :], names))
    # Two members can have the same JSON, such as a date and its text. Their types then decide.
    items = sorted(zip(plain, own, strict=True), key=lambda one: (sort_key(one[0]), repr(one[1])))
    plain[:] = [item for item, _ in items]
    return [
        [(*outer, at, *inner), *names]
        for at, (_, its) in enumerate(items)
        for outer, inner, names in its
    ]


def _hides_fields(base: type, shown: object, own: Callable[[], object]) -> bool:
    """Whether a subclass adds fields to `base`. An abstract or empty base does not count."""
    try:
        return bool(shown) and not isabstract(base) and _adds_members(shown, own())
    except TypeError, ValueError:  # It adds a field without JSON, such as a `SecretStr`.
        return True


def _adds_members(shown: object, own: object) -> bool:
    if isinstance(shown, dict) and isinstance(own, dict):
        return any(key not in shown or _adds_members(shown[key], own[key]) for key in own)
    return (
        isinstance(shown, list)
        and isinstance(own, list)
        and any(map(_adds_members, shown, own, strict=False))
    )


def _item(node: Node, at: int) -> Node | None:
    if node["type"] == "call":  # A named tuple.
        items = [one["schema"] for one in node["arguments_schema"].get("arguments_schema", ())]
    else:
        items = node.get("items_schema", _ANY)
    if node["type"] in ("dict", "typed-dict"):
        return None
    return (items[min(at, len(items) - 1)] if items else None) if isinstance(items, list) else items


def _member(node: Node, key: str) -> Node | None:
    if node["type"] == "typed-dict":
        return node["fields"].get(key, {}).get("schema", _ANY)  # type: ignore[no-any-return]
    return node.get("values_schema", _ANY) if node["type"] in ("any", "dict") else None


def _hide(model: Any, plain: dict[str, Any], unset: list[str]) -> list[str]:
    """Returns the tail of a `Patch` mark's `unset` list: the keys that `omit` would remove."""
    keys = []
    for name in unset:
        key = key_of(model, name)
        if key not in plain or _is_tag(model, name) or not _is_default(model, name):
            continue
        # Servers expect identifiers in that list, and readers take each for the name of a field.
        if key.isidentifier() and key not in model.model_fields_set:
            keys.append(key)
        else:
            del plain[key]
    return [SEPARATOR, *keys] if keys else []


def _is_tag(model: Any, name: str) -> bool:
    """Whether the field can tell the members of a union apart. It must be sent even if unset."""
    kind = type(model).model_fields[name].annotation
    return get_origin(kind) is Literal and len(kind.__args__) == 1


def _is_default(model: Any, name: str) -> bool:
    # A default factory can need the other fields.
    with suppress(TypeError, ValueError):
        default = type(model).model_fields[name].get_default(call_default_factory=True)
        return (default == getattr(model, name)) is True
    return False
