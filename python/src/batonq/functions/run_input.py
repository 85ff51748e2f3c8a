"""The input of a run. It is validated once, and the validated value is recorded.

The record is JSON in which `{"$class": "module:name", "of": ...}` stands for any other value.
Models are rebuilt from their fields, so no validator or default factory runs again.
"""

import dataclasses
import json
import math
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from datetime import datetime
from functools import reduce
from typing import Any
from zoneinfo import ZoneInfo

from ..errors import BatonError
from ..json_text import to_json
from ..marks import NAME
from ..signature import Signature
from ..typed.restoring import allowed_classes
from ..typed.shape import shape_of
from ..worker.outcome import refused_input
from .core.history import INPUT, History
from .core.step import Request, Spec
from .input_fit import misfit_of, unsteady_field
from .ordered_sets import OrderedFrozenSet, OrderedSet
from .program import Steps
from .scope import CLEANUP

#: Gives the value that `Signature.split` takes.
Reader = Callable[[Steps], Awaitable[Any]]

_TAG = "$class"
#: Stored by the older form around an input that has validators, see `_adopted_input`.
_FALLBACK = "(fallback)"
_SCALARS = (type(None), bool, int, str)
_MAPPINGS = (dict, OrderedDict, Counter, defaultdict)
_COLLECTIONS: dict[type, Any] = {tuple: tuple, set: OrderedSet, frozenset: OrderedFrozenSet}


def fix_input(
    history: History, signature: Signature, text: bytes, is_code_changed: Callable[[], object]
) -> Reader:
    """Validates a new run's input, and returns a function that reads the input in a replay.

    An invalid input raises `Ended` before anything is recorded, so that a retry validates again.
    """
    if history.has_older_past:
        return _adopted_input(history, signature, text, is_code_changed)
    # A repair that gives the run another input discards the record `(input)`.
    is_fixed = INPUT in history.steps or (INPUT not in history.resets and bool(history.rules))
    try:
        frozen = b"" if is_fixed else _validated(history, signature, text)
    except BatonError as error:
        raise refused_input(error.message) from None

    async def read(steps: Steps) -> Any:
        given, record = signature.unvalidated(text), None
        is_recorded = bool(frozen) or INPUT in history.steps
        if is_recorded:
            record = await steps.start_step(INPUT, Spec("step", Request(frozen)), CLEANUP)
        try:
            value = thaw(signature, record) if is_recorded else given
            if is_fixed and is_code_changed():
                require_fit(signature, record, value, given)
            return value
        except Exception as error:
            steps.replay.reject(f"The code no longer accepts the input of the run: {error}")
            raise

    return read


def _validated(history: History, signature: Signature, text: bytes) -> bytes:
    """The record of the input. Empty if validation changes nothing, so that it needs none."""
    is_earlier = history.predates_upgrade and INPUT not in history.resets
    value = signature.value_of(text, predates_upgrade=is_earlier)
    frozen = freeze(signature, signature.with_defaults(value))
    given = _comparable(signature, signature.unvalidated(text))
    is_plain = _TAG.encode() not in frozen and _comparable(signature, json.loads(frozen)) == given
    return b"" if is_plain and INPUT not in history.resets else frozen


def _adopted_input(
    history: History, signature: Signature, text: bytes, is_code_changed: Callable[[], object]
) -> Reader:
    """The input of a stored run of the older form, see core/adoption.py.

    That form has validated in each replay, so the adoption does that a last time. `(input)` is a
    plain marker here: as a step, it would have to precede the steps that are recorded already.
    """

    async def read(steps: Steps) -> Any:
        given, frozen = signature.unvalidated(text), history.of(INPUT).last.output
        # A marker that could not be stored has no output, so each replay must validate.
        is_new = not frozen and (
            history.is_older or INPUT in history.steps or INPUT in history.resets
        )
        try:
            if is_new and (frozen := _validated(history, signature, text)):
                steps.replay.cursor.mark(INPUT, frozen)
            record = json.loads(frozen or b"null")
            if isinstance(record, dict) and record.get(_TAG) == _FALLBACK:
                record = record["of"]
            value = thaw(signature, record) if frozen else given
            if not is_new and (history.is_older or is_code_changed()):
                require_fit(signature, record, value, given)
            return value
        except Exception as error:
            # The run has steps, so failing it here would leave them without their compensations.
            steps.replay.reject(f"The code no longer accepts the input of the run: {error}")
            raise

    return read


def freeze(signature: Signature, value: object) -> bytes:
    """Raises `invalid_input` with the name of a member that would not come back as it is."""

    def frozen(one: Any, path: str) -> Any:
        kind = type(one)
        if kind in _SCALARS or (kind is float and math.isfinite(one)):
            return one
        if kind is list:
            return [frozen(item, f"{path}[{at}]") for at, item in enumerate(one)]
        if kind is dict and all(type(key) is str and key not in (_TAG, NAME) for key in one):
            return {key: frozen(item, f"{path}.{key}") for key, item in one.items()}
        made = {_TAG: _path_of(kind)}
        try:
            made.update(content(one, path))
            back = thaw(signature, json.loads(to_json(path, made)))
            # NaN and dataclasses need not equal their copies, so they are not compared.
            is_kept = kind is float or dataclasses.is_dataclass(kind) or back == one
        except Exception as error:
            if isinstance(error, BatonError) and error.code == "invalid_input":
                raise
            is_kept = False
        if not is_kept:
            raise BatonError(
                "invalid_input",
                f"The input of a run is recorded, but {path} is a {kind.__name__} that JSON cannot "
                "keep. Make that value inside the function.",
            )
        return made

    def content(one: Any, path: str) -> dict[str, Any]:
        kind = type(one)
        if hasattr(kind, "model_fields"):
            made = {"of": frozen(dict(one), path), "given": sorted(one.model_fields_set)}
            for name, item in (getattr(one, "__pydantic_private__", None) or {}).items():
                # Skip a private value that cannot be recorded, such as a logger: the model may
                # create it again.
                with suppress(BatonError):
                    made.setdefault("private", {})[name] = frozen(item, path)
            return made
        if dataclasses.is_dataclass(kind):
            fields = {field.name: getattr(one, field.name) for field in dataclasses.fields(kind)}
            return {"of": frozen({**fields, **getattr(one, "__dict__", {})}, path)}
        if kind in _MAPPINGS:
            made = {"of": frozen([list(pair) for pair in one.items()], path)}
            factory = getattr(one, "default_factory", None)
            return {**made, "factory": _path_of(factory)} if factory else made
        if kind is deque:
            return {"of": frozen(list(one), path), "maxlen": one.maxlen}
        if kind is float:
            return {"of": repr(one)}
        # Record the zone's name, because a fixed offset would not follow daylight saving time.
        if kind is datetime and one.tzinfo and one.tzinfo.utcoffset(None) is None:
            if not isinstance(one.tzinfo, ZoneInfo):
                raise TypeError("the time zone has no name")
            local = one.replace(tzinfo=None).isoformat()
            return {"of": local, "zone": one.tzinfo.key, "fold": one.fold}
        if kind in (set, frozenset) or isinstance(one, tuple):
            return {"of": frozen(list(one), path)}
        return {"of": json.loads(shape_of(kind).dump("result", one))}

    return to_json("input", frozen(value, "input"))


def thaw(signature: Signature, value: Any) -> Any:
    """The reverse of `freeze`, from its JSON value."""
    if isinstance(value, list):
        return [thaw(signature, item) for item in value]
    if not isinstance(value, dict):
        return value
    if _TAG not in value:
        return {key: thaw(signature, item) for key, item in value.items()}
    kind, content = _class_of(signature, value[_TAG]), value["of"]
    if hasattr(kind, "model_fields"):
        return _model_of(signature, kind, value)
    if dataclasses.is_dataclass(kind):
        made = object.__new__(kind)  # type: ignore[arg-type]
        for field in dataclasses.fields(kind):
            if field.name not in content and callable(field.default_factory):
                object.__setattr__(made, field.name, field.default_factory())
            elif field.name not in content and field.default is not dataclasses.MISSING:
                object.__setattr__(made, field.name, field.default)
        for name, item in content.items():
            object.__setattr__(made, name, thaw(signature, item))
        return made
    if "factory" in value:
        return defaultdict(_class_of(signature, value["factory"]), thaw(signature, content))
    if kind in _MAPPINGS:
        mapping = kind()
        mapping.update(dict(thaw(signature, content)))
        return mapping
    if kind is deque:
        return deque(thaw(signature, content), value.get("maxlen"))
    if kind is float:
        return float(content)
    if "zone" in value:
        zone = ZoneInfo(value["zone"])
        return datetime.fromisoformat(content).replace(tzinfo=zone, fold=value["fold"])
    if kind in _COLLECTIONS:
        return _COLLECTIONS[kind](thaw(signature, content))
    if issubclass(kind, tuple):
        return kind(*thaw(signature, content))
    return shape_of(kind).load("result", to_json("input", content))


def require_fit(signature: Signature, record: Any, value: Any, given: Any) -> None:
    """Raises if a deployment has changed the parameters so that a recorded input no longer fits."""
    _require_fields(signature, record, "input")
    if misfit := misfit_of(signature.schema_nodes, value, given):
        raise TypeError(misfit)


def _require_fields(signature: Signature, record: Any, path: str) -> None:
    """Raises `LookupError` if a class has a new field, and replays could not agree on its value."""
    if isinstance(record, dict) and _TAG in record:
        kind, record = _class_of(signature, record[_TAG]), record["of"]
        if name := unsteady_field(kind, record):
            raise LookupError(f"{path} lacks {name}; give that field a constant default")
    if isinstance(record, dict):
        for key, item in record.items():
            _require_fields(signature, item, f"{path}.{key}")
    elif isinstance(record, list):
        for at, item in enumerate(record):
            _require_fields(signature, item, f"{path}[{at}]")


def _model_of(signature: Signature, kind: Any, value: dict[str, Any]) -> Any:
    keywords = {name: item for name, item in thaw(signature, value["of"]).items() if name != "cls"}
    made = kind.model_construct(_fields_set=set(value["given"]), **keywords)
    # `model_construct` takes no field `cls`. It runs `model_post_init`, which may change fields.
    if kind.__pydantic_post_init__ or "cls" in value["of"]:
        fields, private = thaw(signature, [value["of"], value.get("private", {})])
        vars(made).update({name: fields[name] for name in kind.model_fields if name in fields})
        for name in private.keys() & kind.__private_attributes__.keys():
            setattr(made, name, private[name])
    return made


def _path_of(kind: Any) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def _class_of(signature: Signature, path: str) -> Any:
    """Finds a recorded class in the loaded modules, or else by name among annotated classes."""
    module, _, name = path.partition(":")
    kind: Any = reduce(
        lambda at, part: getattr(at, part, None), name.split("."), sys.modules.get(module)
    )
    if isinstance(kind, type):
        return kind
    for kind in allowed_classes(shape_of, signature.schema_nodes):
        if kind.__qualname__.split(".")[-1] == name.split(".")[-1]:
            return kind
    raise LookupError(f"it has a {name}; keep that name in {module}, if only as an alias")


def _comparable(signature: Signature, value: Any) -> str:
    """JSON for a comparison in which the order of keys counts, except that of the arguments."""
    return json.dumps(value if signature.is_whole else sorted(value.items()))
