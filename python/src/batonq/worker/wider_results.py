"""Tells a starting worker's user which results can store more fields than they did in 0.4."""

import inspect
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any

from ..defaults import defaults_of
from ..typed.earlier import results_like
from ..typed.shape import Shape
from ..untidy import warn_once


def warn_of_wider_results(tasks: Iterable[Any], functions: Iterable[Any]) -> None:
    """It sees only subclasses that are imported by now. Others warn when they are returned."""
    if results_like():
        return
    for task in tasks:
        # An annotation that cannot be read is reported where it is used.
        with suppress(Exception):
            if not defaults_of(task).refuses_wider_results:
                _warn(f'the task "{task.name}"', task.signature.result)
    for function in functions:
        if function._rules != "durable":
            from ..functions.results import result_type_of

            with suppress(Exception):
                for code in _functions_named_in(function.function):
                    _warn(f"{code.__name__}, as a step,", result_type_of(code).shape)


def _warn(subject: str, shape: Shape) -> None:
    declared = [node["cls"] for node in shape.nodes() if node["type"] in ("model", "dataclass")]
    for base in declared:
        shown = _field_names(base)
        subclasses = base.__subclasses__() if shown and not inspect.isabstract(base) else []
        for kind in subclasses:
            subclasses += kind.__subclasses__()
            if kind not in declared and _field_names(kind) - shown:
                warn_once(
                    f"If {subject} returns a {kind.__name__} for its annotation {base.__name__}, "
                    "the result keeps that class, and all its fields are stored. If that is right, "
                    f"name {kind.__name__} in the annotation, or set BATON_PYTHON_RESULTS=0.3. To "
                    "store only the annotated fields, as 0.4 did, set BATON_PYTHON_RESULTS=0.4."
                )
                return


def _field_names(kind: type) -> set[str]:
    return {*getattr(kind, "model_fields", ()), *getattr(kind, "__dataclass_fields__", ())}


def _functions_named_in(function: Callable[..., Any]) -> Iterator[Callable[..., Any]]:
    """Steps are known only when they run, but their code is usually among these."""
    names = inspect.getclosurevars(inspect.unwrap(function))
    return filter(inspect.isfunction, [*names.nonlocals.values(), *names.globals.values()])
