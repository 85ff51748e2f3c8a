"""The replay cursor: the names that a replay has given, its markers, and what it has missed.

A step's name selects its record and is part of its idempotency key. So a step that got another name
in a later replay would run again under a new key. For that reason, a run that began before a rename
keeps the old names.

In this file, `given` is the name that the code passes to `ctx`, and `name` is the name in the
history, such as `poll~2`.
"""

import re
from collections import OrderedDict
from collections.abc import Collection, Iterator, Mapping, Sequence

from .history import HELD, SHORT_KEYS, History, Recorded, is_marker

PATCH = "(patch) "


class Cursor:
    """The position of a replay. In `renamed` and `removed`, a name ending in `*` is a prefix."""

    def __init__(
        self, history: History, renamed: Mapping[str, str], removed: Sequence[str]
    ) -> None:
        self.reached: set[str] = set()
        self.markers: dict[str, bool] = {}
        #: Markers that must be committed before any further step starts.
        self.unsent: list[tuple[str, bytes]] = []
        self._history = history
        self._renamed = renamed
        self.removed = removed
        self._counts: dict[str, int] = {}
        # Finding the first key of a plain dict takes longer with each key that was deleted.
        self._ahead: OrderedDict[str, None] = OrderedDict()
        #: The patches for which the code has asked, and the recorded ones for which it has not.
        self._asked: set[str] = set()
        self._unasked: dict[str, None] = {}

    def unused(self) -> Iterator[Recorded]:
        """Recorded steps that the function has not created."""
        for name, step in self._history.steps.items():
            if name not in self.reached and not is_marker(name) and not step.first.compensates:
                yield step

    def missed(self) -> list[Recorded]:
        """The recorded steps that the code has not created, although unchanged code would.

        The earliest is first.
        """
        return [self._history.steps[name] for name in self._ahead if self._is_missed(name)]

    def first_missed(self) -> Recorded | None:
        """The first of `missed`, in constant time."""
        while self._ahead:
            name = next(iter(self._ahead))
            if self._is_missed(name):
                return self._history.steps[name]
            del self._ahead[name]
        return None

    def ignored_patch(self) -> str | None:
        """A recorded patch that the code has not asked for, although the run took the other path.

        Code without the `ctx.patched` call takes the old path, or the new path if it lists the
        patch in `removed`.

        If a step of the run's path is recorded, such code misses it, and pauses anyway. Only this
        check covers the time before that record: a lost worker may have run the step, and the other
        path would repeat its effect under another key.
        """
        for name in self._unasked:
            patch = self._history.steps.get(name)
            is_certain = patch is not None and self._history.is_certain(patch)
            if is_certain and self.marker(name) != self.is_removed(name):
                return name
        return None

    def is_removed(self, name: str) -> bool:
        """Whether the code declares that the run goes on without this step."""
        return matches_any(name, self.removed)

    def has_new_name(self, name: str) -> bool:
        """Whether the code before a rename knows this step under another name and key."""
        return matches_any(name, self._renamed.values())

    def is_old_name(self, given: str) -> bool:
        """Whether the code before a rename has given this name to another step."""
        return matches_any(given, self._renamed) and not self.has_new_name(given)

    def has_both_names(self, given: str) -> bool:
        """Whether the history has one step under this new name, and another under its old name.

        Either record could then belong to the code's step, and the wrong choice would give it the
        key or result of another step.
        """
        old = self._old_name(given)
        if old == given or old in self.reached or self.is_removed(old) or not self._is_known(given):
            return False
        return old in self._history.steps or self._history.is_in_doubt(old)

    def expect(self, name: str) -> None:
        """Notes a recorded step or patch, which the code is expected to reach."""
        if name not in self.reached and not is_marker(name):
            self._ahead[name] = None
        # `SHORT_KEYS` and `HELD` only have the form of patches. No code asks for them.
        elif name.startswith((SHORT_KEYS, HELD)):
            return
        elif name.startswith(PATCH) and name not in self._asked:
            self._unasked[name] = None

    def name_of(self, given: str, offset: int = 0) -> str:
        """The name in the history of the next step with this given name.

        A renamed step gets its old name, unless the history has the new one, or the run has the
        marker `(renamed)`.

        An `offset` of -1 asks for the previous step with this given name.
        """
        count = self._counts.get(given, 0) + 1 + offset
        name = self._old_name(given) if self._renamed and not self._is_known(given) else given
        return name if count == 1 else f"{name}~{count}"

    def reach(self, given: str, name: str) -> None:
        """Uses up a name from `name_of`."""
        self.skip(given)
        self.reached.add(name)
        self._ahead.pop(name, None)

    def skip(self, given: str) -> None:
        """Uses up the next number of a name."""
        self._counts[given] = self._counts.get(given, 0) + 1

    def use_new_names(self) -> None:
        """Lets the run use the new names of `renamed`.

        Call it only for a run that no other code has begun. In any other run, a lost worker may
        have run a step under its old name without leaving a record, and the new name would repeat
        that effect under a new key.
        """
        for name in self._renamed.values():
            self.mark(f"(renamed) {name}")

    def is_patched(self, name: str, after: int) -> bool:
        """The answer of `ctx.patched`.

        The first answer is stored as a marker, so every replay takes the same path. It is false if
        older code may have passed this point: a recorded step lies ahead, or a repair has left an
        effect that the code has not reached. With true, such a run would take the new path and miss
        the steps of the old one. It would pause, and the marker would keep it there.

        `after` is the latest delivered record.
        """
        marker = PATCH + name
        self._asked.add(marker)
        self._unasked.pop(marker, None)
        if self.marker(marker) is None:
            was_here = any(
                step.after >= after or self._history.is_kept_ahead(step) for step in self.unused()
            ) or any(
                reset.is_in_doubt and reset.name not in self.reached
                for reset in self._history.resets.values()
            )
            self.mark(marker, b"false" if self.first_missed() or was_here else b"true")
        return bool(self.marker(marker))

    def marker(self, name: str) -> bool | None:
        """The value of a marker, committed or not."""
        recorded = self._history.steps.get(name)
        return recorded.last.output != b"false" if recorded else self.markers.get(name)

    def mark(self, name: str, output: bytes = b"true") -> None:
        """Sets a marker once."""
        if self.marker(name) is None:
            self.markers[name] = output != b"false"
            self.unsent.append((name, output))

    def _is_missed(self, name: str) -> bool:
        step = self._history.steps.get(name)
        if step is None or step.first.compensates:
            return False
        return self._history.is_certain(step) and not self.is_removed(name)

    def _is_known(self, name: str) -> bool:
        """Whether the run has used this name, so that the step must keep it in spite of `renamed`.

        There is one exception. Suppose that a deployment renames a step without declaring it, the
        run pauses, and an operator cancels it. The cancel records the step under its new name,
        although it never began. After a retry, that reset must not count as a use: `renamed` could
        then no longer lead the step back to its old record and key.
        """
        history = self._history
        reset, earlier = history.resets.get(name), history.discarded.get(name)
        if name in history.steps or reset is None:
            return name in history.steps
        is_unused = reset.kind == "step" and not reset.round and not reset.is_in_doubt
        return not is_unused or bool(earlier and earlier.has_begun)

    def _old_name(self, given: str) -> str:
        for old, new in self._renamed.items():
            rest = _rest_of(given, new)
            if rest is not None and not self.marker(f"(renamed) {new}"):
                return old.removesuffix("*") + rest
        return given


def base_of(name: str) -> str:
    """A name without the number of its repetition."""
    return re.sub(r"~\d+$", "", name)


def matches_any(name: str, patterns: Collection[str]) -> bool:
    """Whether one of these entries of `removed` or `renamed` is about a step."""
    return bool(patterns) and any(_rest_of(base_of(name), one) is not None for one in patterns)


def _rest_of(name: str, pattern: str) -> str | None:
    if pattern.endswith("*"):
        return name[len(pattern) - 1 :] if name.startswith(pattern[:-1]) else None
    return "" if name == pattern else None
