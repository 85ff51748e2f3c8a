"""The options of a schedule. See docs/schedule-reference.md."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, TypedDict

from .duration import Duration
from .errors import refuse
from .gen.options import ScheduleJobOptions
from .options import read_options, read_part


class ClockChange(TypedDict, total=False):
    skipped: Literal["run_at_jump", "shift", "skip"]
    doubled: Literal["first", "last", "both"]


class Calendars(TypedDict, total=False):
    leave_out: Sequence[str]
    keep: Sequence[str]
    is_moved_to_next_day: bool


class ScheduleRule(TypedDict, total=False):
    cron: str | Sequence[str]
    dialect: Literal["standard", "quartz", "spring"]
    every: Duration
    at: datetime | Sequence[datetime]
    time_zone: str
    clock_change: ClockChange
    calendars: Calendars
    start_at: datetime
    end_at: datetime
    tick_count: int
    spread: Duration


class SchedulePolicy(TypedDict, total=False):
    overlap: Literal["skip", "allow", "buffer_one", "buffer_all", "cancel_running"]
    catch_up: Literal["last", "none", "all"]
    catch_up_window: Duration
    pause_after_failures: int
    notify: Sequence[str]


class ScheduleOptions(ScheduleRule, SchedulePolicy, ScheduleJobOptions, total=False):
    description: str
    input: Any
    """The JSON input of each job. Its texts may refer to the tick: `${tick.nominalTime}`."""


def read_schedule(task: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """A schedule as REST takes it, without its name. For a workflow, `task` is `workflow:NAME`."""
    whole = read_options(ScheduleOptions, options)
    rule = read_part(ScheduleRule, options)
    if len(rule.keys() & {"cron", "everyMs", "at"}) != 1:
        refuse("a schedule needs exactly one of cron, every and at")
    if "everyMs" in rule:
        rule["every"] = {"intervalMs": rule.pop("everyMs")}
    rule.update({name: [rule[name]] for name in ("cron", "at") if isinstance(rule.get(name), str)})
    return {
        **({"description": whole["description"]} if "description" in whole else {}),
        "rule": rule,
        "policy": read_part(SchedulePolicy, options),
        "job": {
            "task": task,
            "input": whole.get("input"),
            **read_part(ScheduleJobOptions, options),
        },
    }


def add_schedule(
    schedules: dict[str, dict[str, Any]], name: str, task: str, options: Mapping[str, Any]
) -> None:
    if name in schedules:
        refuse(f'"{task}" has two schedules with the name "{name}"; schedule names must be unique')
    schedules[name] = read_schedule(task, options)
