"""`batonq workflows check`: prints what a deployment would change, and the runs it would pause."""

import inspect
import json
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from types import ModuleType
from typing import Any

from ..check import DeploymentCheck, check_deployment, check_runs
from ..discovery import members_of
from ..errors import BatonError
from ..functions.workflow import Workflow

_CONNECTION = {"address", "namespace", "url"}


def run_check(modules: list[ModuleType], options: dict[str, Any]) -> None:
    members = (one for module in modules for one in members_of(module))
    functions = {one.name: one for one in members if type(one) is Workflow}
    connection = {name: options.get(name) for name in _CONNECTION}
    checks = check_runs(functions.values(), **connection) if functions else []
    try:
        deployment = check_deployment(modules, **options)
    except BatonError as error:
        # Without --source, the modules may belong to several workers, and be invalid as one worker.
        is_no_worker = error.code == "invalid_argument" and options.keys() <= _CONNECTION
        is_skipped = is_no_worker or error.code == "permission_denied"
        # Skip the declarations only if runs were checked, or nothing at all would be checked.
        if not (functions and is_skipped):
            raise
        print(f"Only the runs are checked, not the declarations: {error}", file=sys.stderr)
        deployment = DeploymentCheck()
    for line in _lines(deployment):
        _show(line)
    # The check has only the new code, so it cannot tell which changes the running code has already.
    for name, function in functions.items():
        if changes := ", ".join(_changes_of(function)):
            _show(
                f"notice: These changes of {name} cannot be rolled back: {changes}. "
                "A run that has passed one of them pauses under code from before it."
            )
    for workflow, run_id, mismatch, warnings in checks:
        for finding in [mismatch] if mismatch else warnings:
            _show(f"{'mismatch' if mismatch else 'warning'}: {workflow} {run_id}: {finding}")
    runs = _counted(len(checks), "unfinished run")
    if misfits := [one for one in checks if one.mismatch]:
        sys.exit(f"The code does not fit {len(misfits)} of {runs}.")
    if deployment.dangers:
        sys.exit(f"The deployment has {_counted(len(deployment.dangers), 'danger')}.")
    if deployment.changes or not functions:
        declarations = _counted(deployment.change_count, "declaration")
        print(f"The deployment changes {declarations}, without danger.")
    if functions:
        print(f"The code fits {runs}.")


def _changes_of(workflow: Workflow[..., Any]) -> Iterator[str]:
    """The declared changes of a function's steps.

    A patch is declared by its call, so the function's source is searched for it. That misses a call
    in a helper, or with a computed name.
    """
    with suppress(OSError):
        calls = re.findall(r"""\.patched\(\s*(["'])(.+?)\1""", inspect.getsource(workflow.function))
        yield from dict.fromkeys(f"ctx.patched({json.dumps(name)})" for _, name in calls)
    yield from (f"renamed {json.dumps(name)}" for name in workflow.renamed)
    yield from (f"removed {json.dumps(name)}" for name in workflow.removed)


def _lines(deployment: DeploymentCheck) -> Iterator[str]:
    for change in deployment.changes:
        yield f"{change.action}: {change.title}"
        for path, before, after in change.fields:
            both = f"{before or 'not set'} -> {after or 'not set'}"
            yield f"  {path}: {both if change.action == 'changed' else after or before}"
        if more := change.field_count - len(change.fields):
            yield f"  and {more} more"
    if more := deployment.change_count - len(deployment.changes):
        yield f"and {more} more"
    yield from (f"notice: {text}" for text in deployment.notices)
    yield from (f"danger: {one.message}" for one in deployment.dangers)


def _show(text: str) -> None:
    print("".join(one if one.isprintable() or one == "\n" else "?" for one in text))


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"
