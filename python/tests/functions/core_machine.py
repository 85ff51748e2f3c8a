"""Plays core cases. As a program, it reads cases, and prints the commands of each."""

import itertools
import json
import sys
from dataclasses import replace

from batonq.functions.compensation import recovery_of
from batonq.functions.core.cursor import Cursor, base_of
from batonq.functions.core.failure import Failure
from batonq.functions.core.history import FAILURE, History
from batonq.functions.core.lifecycle import Cancel, Ending, Lifecycle, Settle, Start
from batonq.functions.core.replay import Replay
from batonq.functions.core.scheduler import Scheduler, Scheduling
from batonq.functions.core.step import TRANSITIONS, Code, Request, Spec, Step, UndoCode
from batonq.functions.core.undoing import Compensate, Plan, RecordFailure, Recover
from batonq.gen.wire import CheckpointAck, JobError, PlannedUndo, StepRecord

KINDS = {"sleep", "signal", "approval", "task", "workflow", "stop", "race", "failure"}
STATES = {"due", "running", "waiting", "succeeded", "failed", "cancelled", "skipped", "reset"}


def read(line):
    first, *words = line.split(" ")
    name = first.replace("_", " ")
    values = dict(word.split("=") for word in words if "=" in word)
    kind = next((word for word in words if word in KINDS), "step")
    target = values.get("target", base_of(name).removeprefix("signal:") if kind == "signal" else "")
    state = next((word for word in words if word in STATES), None)
    return name, words, kind, target, state, int(values.get("after", 0))


class Machine:
    def __init__(self, case):
        self.numbers, history = itertools.count(1), History()
        for line in case.get("history", ()):
            history.add(self.record_of(line))
        cursor = Cursor(history, case.get("renamed", {}), case.get("removed", ()))
        self.replay = Replay(history, cursor)
        code = case.get("codeVersion"), not case.get("isCodeChanged")
        self.lifecycle = Lifecycle(self.replay, lambda step="": history.has_other_code(*code, step))
        run = Scheduling(None, self.lifecycle.intent_of, lambda _: "")
        self.scheduler = Scheduler(self.replay, run)

    def record_of(self, line):
        name, words, kind, target, state, after = read(line)
        return StepRecord(
            **{"name": name, "kind": kind, "target": target, "state": state, "after": after},
            number=next(self.numbers),
            attempts=int(state == "running"),
            code_version=line.partition(" code=")[2] or None,
            output=b"1" if state == "succeeded" else None,
            compensates=name.rpartition(".")[0],
            is_undoable="undo" in words,
            fails_unhandled="watched" in words or None,
            is_in_doubt="doubt" in words or None,
            is_idempotent="idempotent" in words if "undo" in words else None,
        )

    def step(self, given, name, spec):
        return Step(given, name, spec, self.replay.after, self.replay.turn)

    def open(self, given, spec, is_cleanup):
        step = self.step(given, self.replay.name_of(given), spec)
        step.is_cleanup = is_cleanup
        self.lifecycle.created(step)
        return step

    def create(self, line):
        name, words, kind, target, *_ = read(line)
        spec = Spec(kind, Code(int) if kind == "step" else Request(b"{}"), target=target)
        if "undo" in words:
            spec.undo, spec.is_idempotent = UndoCode(Code(int), False), "idempotent" in words
        step = self.open(name, spec, "cleanup" in words)
        if "unawaited" not in words:
            self.lifecycle.awaited(step)

    def race(self, line):
        name, losers, *_ = read(line)
        step = self.open(name, Spec("race", Request(b"0"), losers=losers), True)
        self.lifecycle.raced(step, [self.replay.open[loser] for loser in losers])

    def attempted(self, line):
        name, *_, state, _ = read(line)
        step = next(one for one in self.scheduler.running if one.name == name)
        self.scheduler.attempted(step, state and step.record(state, attempts=1))

    def end(self, kind):
        failure = None if kind in ("returned", "continued") else Failure(JobError(), kind)
        self.lifecycle.ended(Ending("raised" if failure else kind, None, failure))

    def records(self, lines):
        self.replay.add(map(self.record_of, lines))

    def planned(self, lines):
        self.lifecycle.planned(
            PlannedUndo(step=one.removeprefix("recover "), is_recovery=" " in one) for one in lines
        )

    def unhandled(self, name):
        self.lifecycle.unhandled([name])

    def commands(self):
        """Up to the first that needs an event."""
        while True:
            match command := self.lifecycle.next():
                case Start() | Plan():
                    return (yield type(command).__name__.lower())
                case Settle(step, _, has_result):
                    return (yield f"{'resolve' if has_result else 'reject'} {step.name}")
                case Cancel(steps) if steps:
                    return (yield f"cancel {' '.join(step.name for step in steps)}")
                case RecordFailure(spec):
                    self.replay.enter(self.step(FAILURE, FAILURE, spec))
                case Recover(step) | Compensate(step):
                    kind = type(command).__name__.lower()
                    spec = replace(recovery_of(step), is_recovery=kind == "recover")
                    self.replay.enter(self.step(*[f"{step.name}.{kind}"] * 2, spec))
                    yield f"{kind} {step.name}"
                case None:
                    if (end := self.lifecycle.end) is not None:
                        return (yield describe_end(end))
                    yield from map(describe_command, self.scheduler.schedule())
                    if not self.scheduler.has_records:
                        return (yield "pause" if self.lifecycle.departure else "wait")
                    yield from self.commit()

    def commit(self):
        sent = self.scheduler.send()
        yield f"commit {' + '.join(map(describe_record, sent))}"
        ack = CheckpointAck(records=[one.record for one in sent if not one.spares_begun])
        for record in ack.records:
            record.number = next(self.numbers)
        yield from map(describe_command, self.scheduler.acknowledged(ack, True))


def describe_command(command):
    return f"{type(command).__name__.lower()} {command.step.name}"


def describe_record(new):
    words = [new.record.name, new.record.state] + ["unless begun"] * new.spares_begun
    return " ".join(words + [f"returning {signal.name}" for signal in new.returned])


def describe_end(end):
    if not isinstance(end, dict):
        return "end failed"
    unread = ["unread", *end["unread"]] if end.get("unread") else []
    unread += ["with a warning"] * ("warning" in end)
    return "pause" if end["kind"] == "mismatch" else " ".join(["end", end["kind"], *unread])


def play(case):
    """Its script with the commands of this core, up to the first that differ."""
    machine = Machine(case)
    for entry in case["script"]:
        [(event, given)] = entry.items()
        if event != "expect":
            getattr(machine, event)(given)
        elif (commands := list(machine.commands())) != given:
            return (yield {"expect": commands})
        yield entry


if __name__ == "__main__":
    scripts = [list(play(case)) for case in json.load(sys.stdin)]
    json.dump({"transitions": TRANSITIONS, "scripts": scripts}, sys.stdout)
