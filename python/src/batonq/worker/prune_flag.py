"""`--prune`, which released commands use as an abbreviation of `--prune-schedules`."""

from collections.abc import Iterable
from typing import Any

from ..defaults import defaults_of
from ..untidy import warn_once
from .settings import tasks_in


def resolve_prune_flag(flags: dict[str, Any], code: Iterable[object]) -> None:
    """Replaces the flag by the option of `Worker` that it means for these modules or tasks."""
    given = flags.pop("prune_flag", None)
    # Django's `call_command(prune=True)` arrives here too, and always means `--full-prune`.
    if given != "typed":
        flags["prune"] = flags.get("prune") or given
        return
    meanings = {defaults_of(one).prunes_fully for one in tasks_in(code)}
    if len(meanings) > 1:
        warn_once(
            "--prune removes only schedules here, because some tasks are not from batonq.v2. "
            "Pass --full-prune to remove tasks and subscriptions too, or pass --prune-schedules."
        )
    flags["prune" if meanings == {True} else "prune_schedules"] = True
