"""Finds tasks and workflows in modules, and says where they are defined."""

import os
import sys
from collections.abc import Callable, Iterator
from importlib import import_module
from importlib.machinery import PathFinder, SourceFileLoader, SourcelessFileLoader
from types import LazyImportType, ModuleType
from typing import Any

_SOURCE_CHARACTERS_MAX = 256
_DECORATORS = ("task", "durable")


def members_of(module: ModuleType) -> Iterator[Any]:
    """Yields the tasks and workflows at the top level of a module that the user has named."""
    run_lazy_imports(module)
    return loaded_members_of(module)


def loaded_members_of(module: ModuleType | None) -> Iterator[Any]:
    """Like `members_of`, but imports nothing, so any module can be asked."""
    # By `type`: `isinstance` would evaluate lazy objects, such as a framework's request.
    members = list(getattr(module, "__dict__", {}).values())
    return (one for one in members if hasattr(type(one), "_is_work"))


def run_lazy_imports(module: ModuleType) -> None:
    """Runs all of a module's lazy imports, and raises the error of one that fails.

    A module that only gathers tasks never uses their names. Any of its imports may bring a task,
    or add a schedule to one. A worker that missed these would delete them when it prunes.
    """
    for name, one in list(vars(module).items()):
        if type(one) is LazyImportType:
            getattr(module, name)
    # `lazy import shop.mail` binds only `shop`. Using that name does not import the submodule.
    pending = {name for name in sys.lazy_modules.copy() if name.partition(".")[0] in vars(module)}
    loader = getattr(module, "__loader__", None)
    if pending and isinstance(loader, SourceFileLoader | SourcelessFileLoader):
        for name in getattr(loader.get_code(loader.name), "co_names", ()):
            if "." in name and name in pending:
                import_module(name)


def source_of(function: Callable[..., Any]) -> str:
    """Returns a name such as `shop.tasks:charge`. A script gets its importable module name."""
    module = getattr(function, "__module__", None) or ""
    if module in ("__main__", "__mp_main__"):
        main = sys.modules.get(module)
        file = os.path.basename(getattr(main, "__file__", None) or module)
        module = getattr(getattr(main, "__spec__", None), "name", None) or file.removesuffix(".py")
    return f"{module}:{getattr(function, '__qualname__', '')}"[-_SOURCE_CHARACTERS_MAX:]


def file_that_defines(module: str, function: str, name: str | None = None) -> str | None:
    """Returns the module's file if it defines `function` with a decorator, or else None.

    With `name`, the decorator must make the task or workflow of that name. Without `name`, an
    assignment such as `made = task(function)` counts too. The module is only parsed, never
    imported, so the names may be untrusted.
    """
    import ast

    try:
        with open(file := _file_of(module) or "", "rb") as source:
            nodes: list[ast.AST] = [ast.parse(source.read())]
    except OSError, SyntaxError, ValueError:
        return None
    for one in nodes:
        if isinstance(one, ast.Assign) and isinstance(call := one.value, ast.Call):
            is_task = ast.unparse(getattr(call.func, "func", call.func)).endswith("task")
            if name is None and is_task and [*map(ast.unparse, call.args)] == [function]:
                return file
        elif not isinstance(one, ast.FunctionDef | ast.AsyncFunctionDef):
            # Such as `if` and `try`.
            nodes += () if isinstance(one, ast.ClassDef | ast.expr) else ast.iter_child_nodes(one)
        elif one.name == function and one.decorator_list:
            options = (it for call in one.decorator_list for it in getattr(call, "keywords", ()))
            names = [getattr(it.value, "value", None) for it in options if it.arg == "name"]
            marks = (ast.unparse(getattr(it, "func", it)) for it in one.decorator_list)
            is_work = any(mark.removeprefix("batonq.") in _DECORATORS for mark in marks)
            return file if name is None or (is_work and names in ([], [name])) else None
    return None


def _file_of(module: str) -> str | None:
    from importlib.util import find_spec

    first, *parts = module.split(".")
    if not all(part.isidentifier() for part in (first, *parts)):
        return None
    spec = find_spec(first)
    for part in parts:
        folders = spec and spec.submodule_search_locations
        spec = PathFinder.find_spec(part, list(folders)) if folders else None
    return spec.origin if spec else None
