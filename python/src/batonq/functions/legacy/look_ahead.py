"""Asks what a function would do, by replaying a fork with results that are made up or left out."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from ..core.step import WAITS
from ..failures import is_stop
from .replay import LegacyReplay
from .step import LegacyStep

#: Steps in sequence whose results are made up.
_ROUNDS_MAX = 100
#: Ends a loop over a made-up value, which would block the worker.
_USES_MAX = 10_000
#: Compensations wait for clean-up, so a longer sleep does not count as that.
_CLEANUP_SLEEP_MS_MAX = 3_600_000


def look_ahead(
    replay: LegacyReplay,
    choose: Callable[[LegacyReplay], list[LegacyStep]] | None = None,
    result: object = None,
    hidden: str = "",
) -> tuple[LegacyReplay, list[LegacyStep]]:
    """Returns the fork, and the steps that `choose` has ended with `result`. No step runs."""
    fork = LegacyReplay(replay.history, replay.body, replay, hidden)
    assumed: list[LegacyStep] = []
    rounds = 0
    fork.start()
    while not fork.mismatch:
        if fork.deliver_next():
            continue
        if choose and rounds < _ROUNDS_MAX and (steps := choose(fork)):
            rounds += 1
            assumed += steps
            fork.assume(steps, result)
        elif not fork.deliver_next(past_missed=True):
            break
    fork.loop.drop()
    return fork, assumed


def look_to_end(replay: LegacyReplay) -> tuple[LegacyReplay, list[LegacyStep]]:
    """What the function does if all its further steps succeed."""
    return look_ahead(replay, lambda fork: list(fork.open.values()), Anything())


def ends_without(replay: LegacyReplay, step: LegacyStep) -> bool:
    """Whether the function would have ended in the same way if this step had never ended."""
    fork, _ = look_ahead(replay, hidden=step.name)
    own, other = (
        end and (end.kind, end.json, repr(end.error)) for end in (replay.ending, fork.ending)
    )
    return own == other and not (step.is_bypassed and fork.cursor.first_missed())


def way_out(replay: LegacyReplay) -> list[LegacyStep] | None:
    """The steps that a stopped function runs on its way out; None if it has swallowed the stop."""
    fork, assumed = look_to_end(replay)
    error = fork.ending.error if fork.ending else None
    waits = [step for step in assumed if step.cleanup == "undeclared" and step.spec.kind in WAITS]
    is_leaving = replay.ending or is_stop(error) or (error and not waits)
    is_brief = all(step.spec.for_ms <= _CLEANUP_SLEEP_MS_MAX for step in waits)
    return assumed if is_leaving and is_brief and not fork.open else None


class Anything:
    """A result that most code accepts: it is true, has every attribute and key, and no items."""

    _uses = 0

    def _use(self, *_args: object, **_options: object) -> Anything:
        self._uses += 1
        if self._uses > _USES_MAX:
            raise RuntimeError("a made-up result was used too often")
        return self

    __call__ = __getitem__ = __setitem__ = __neg__ = __round__ = _use
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = _use
    __truediv__ = __rtruediv__ = __floordiv__ = __mod__ = _use

    def _compare(self, _other: object) -> bool:
        return not self

    __lt__ = __le__ = __gt__ = __ge__ = _compare

    def __getattr__(self, name: str) -> Anything:
        if name.startswith("_"):
            raise AttributeError(name)
        return self._use()

    def __bool__(self) -> bool:
        return self._use() is self

    def __iter__(self) -> Iterator[Any]:
        return iter(())

    __await__ = __iter__

    def __len__(self) -> int:
        return 0

    def __index__(self) -> int:
        return 1

    def __format__(self, _spec: str = "") -> str:
        return "1"

    __repr__ = __format__
