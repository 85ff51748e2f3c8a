"""The pending entries of one namespace, in the order in which they were written.

An entry is sent only when no earlier one that it could affect is left in the table. The server says
which those are, as keys. An entry that has to wait is parked, so that claims pass over it, and the
relay that parked it makes it due again. If that relay dies, the parking ends by itself.
"""

import math
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Literal, NamedTuple

from ..memory import memory_bytes
from .store import (
    CLAIM_ENTRIES_MAX,
    HEADS_MAX,
    REFUSALS,
    TASK_REFUSALS,
    Entry,
    Head,
    Jobs,
    Outline,
    Store,
)

_KEYS_MAX = 250_000
_CACHED_KEYS_MAX = memory_bytes() // 16 // 100
_WAKE_SECONDS_MIN, _WAKE_SECONDS_MAX = 0.01, 1
# Looks at a long line take at most a fifth of the time.
_REST_TIMES = 4
# Begins the keys of orders across tasks.
_ACROSS_TASKS = "j*"
# Held by a job that a plugin has given ordered keys. They can be any, so on a server with
# middleware every ordered job awaits this.
_CHANGED_ORDER = "j*changed"


class Keys(NamedTuple):
    """See the message `OrderKeys`."""

    holds: tuple[str, ...] = ()
    awaits: tuple[str, ...] = ()
    is_ordered: bool = False


class HeldKeys:
    """The keys of entries that are still pending, and the ordered keys of quarantined ones."""

    def __init__(self) -> None:
        self._first: dict[str, tuple[float, str]] = {}
        # The first position among entries that were refused, or wait for such an entry.
        self._stuck: dict[str, float] = {}
        self._refused_tasks: set[str] = set()
        self._unknown_from: tuple[float, str] = (math.inf, "")

    @property
    def is_closed(self) -> bool:
        return self._unknown_from[0] < math.inf

    def close(self, entry: Entry | Head) -> None:
        """From this entry on the keys are unknown, so any of them may be held."""
        self._unknown_from = min(self._unknown_from, (entry.position, entry.id))

    def add(
        self, entry: Entry | Head, keys: Keys, error_code: str | None, is_quarantined: bool = False
    ) -> None:
        if is_quarantined:
            # Another job does the work of a duplicate.
            if error_code == "unique_conflict":
                return
            # It blocks its ordered key as a dead job would. Its other keys are free.
            keys = keys._replace(holds=_ordered_keys(keys))
        if len(self._first) >= _KEYS_MAX:
            self.close(entry)
            return
        own = (entry.position, entry.id)
        is_refused = is_quarantined or error_code in REFUSALS
        is_stuck = is_refused or any(
            self._stuck.get(key, math.inf) < entry.position for key in keys.awaits
        )
        if entry.kind == "job" and error_code in TASK_REFUSALS:
            self._refused_tasks.add(entry.name)
        # Also the jobs that are parked behind the refused one, and so never get its error.
        is_apart = entry.kind == "job" and entry.name in self._refused_tasks
        for key in keys.holds:
            if is_stuck and key.startswith(("~", _ACROSS_TASKS) if is_apart else "~"):
                continue
            if is_stuck:
                self._stuck[key] = min(self._stuck.get(key, math.inf), entry.position)
            self._first[key] = min(self._first.get(key, own), own)

    def blocker_of(self, entry: Entry | Head, keys: Keys) -> str | None:
        """The id of an earlier entry that it has to wait for."""
        for key in keys.awaits:
            position, id = min(self._first.get(key, self._unknown_from), self._unknown_from)
            if position < entry.position:
                return id
        return None


class Line:
    """`keys_of` returns the keys of entries, and their version."""

    def __init__(
        self,
        store: Store,
        namespace: str,
        keys_of: Callable[[Sequence[Outline]], tuple[list[Keys], str]],
    ) -> None:
        self._store = store
        self._namespace = namespace
        self._keys_of = keys_of
        # Without it, each claim would read the inputs of all that wait.
        self._cache: dict[str, Keys] = {}
        self._cached_count = 0
        self._wake_at = self._rest_until = 0.0
        self._wake_seconds = _WAKE_SECONDS_MIN

    def note(self, change: Literal["parked", "gone"]) -> None:
        """Says that an entry was parked, or that one is gone which others may wait for."""
        self._wake_at = min(self._wake_at, 0 if change == "gone" else self._rest_until)
        self._wake_seconds = _WAKE_SECONDS_MIN

    def order(self, claimed: Sequence[Entry]) -> tuple[list[tuple[Entry, Keys]], HeldKeys]:
        """The entries that still exist, in their order, and what the others before them hold."""
        by_id = {one.id: one for one in claimed}
        outlines = self._store.outlines(list(by_id), is_claim=True)
        found, version = self._keys_of(outlines)
        entries = [
            (by_id[one.id], _completed(by_id[one.id], keys))
            for one, keys in zip(outlines, found, strict=True)
        ]
        entries.sort(key=lambda pair: pair[0].position)
        for entry in claimed:
            # Its keys depend on which runs exist, and outdated ones would mislead `wake`.
            if entry.kind != "job":
                self._cache.pop(version + entry.id, None)
        awaited = {key for _, keys in entries for key in keys.awaits}
        if not awaited:
            return entries, HeldKeys()

        def read(jobs: Jobs) -> tuple[HeldKeys, bool]:
            held, has_parked = HeldKeys(), False
            before = entries[-1][0].position
            for head, keys in self._walk(before, list(by_id), jobs, version, held):
                held.add(head, keys, head.error_code, head.is_quarantined)
                has_parked |= bool(head.is_parked)
            return held, has_parked

        # A backlog of jobs must not slow down what cannot wait for them.
        if not any(key.startswith("j") for key in awaited):
            has_jobs = any(key.startswith("~j") for key in awaited)
            held, has_parked = read("unrefused" if has_jobs else "none")
            # A parked entry holds less if it waits for a refused job.
            if not (has_parked and any(held.blocker_of(*pair) for pair in entries)):
                return entries, held
        return entries, read("all")[0]

    def wake(self) -> None:
        """Makes a claim's worth of parked entries due that wait for no others than each other."""
        started_at = time.monotonic()
        if started_at < self._wake_at:
            return
        last = self._store.last_parked(self._namespace)
        if last is None:
            self._wake_at = math.inf
            return
        held, ids = HeldKeys(), list[str]()
        for head, keys in self._walk(last + 1, [], "all", self._keys_of([])[1], held):
            if not head.is_parked or held.blocker_of(head, keys):
                held.add(head, keys, head.error_code, head.is_quarantined)
                continue
            ids.append(head.id)
            if len(ids) == CLAIM_ENTRIES_MAX:
                break
        if ids:
            self._store.wake(ids)
        now = time.monotonic()
        self._rest_until = now + _REST_TIMES * (now - started_at)
        self._wake_at = max(now + self._wake_seconds, self._rest_until)
        self._wake_seconds = min(_WAKE_SECONDS_MAX, 2 * self._wake_seconds)

    def _walk(
        self, before: int, except_ids: Sequence[str], jobs: Jobs, version: str, held: HeldKeys
    ) -> Iterator[tuple[Head, Keys]]:
        """Ends when `held` is closed, and closes it when the version changes."""
        after = 0
        while heads := self._store.heads(self._namespace, (after, before), except_ids, jobs):
            if not self._fill_cache(heads, version):
                held.close(heads[0])
            for head in heads:
                if held.is_closed:
                    return
                if keys := self._cache.get(version + head.id):
                    yield head, _completed(head, keys)
            if len(heads) < HEADS_MAX:
                return
            after = heads[-1].position

    def _fill_cache(self, heads: Sequence[Head], version: str) -> bool:
        """Leaves out the entries that are gone by now. False: the version has changed."""
        if self._cached_count > _CACHED_KEYS_MAX:
            self._cache, self._cached_count = {}, 0
        while missing := [one.id for one in heads if version + one.id not in self._cache]:
            if not (outlines := self._store.outlines(missing, is_claim=False)):
                break
            found, its_version = self._keys_of(outlines)
            if its_version != version:
                return False
            for one, keys in zip(outlines, found, strict=True):
                self._cache[version + one.id] = keys
                self._cached_count += 1 + len(keys.holds) + len(keys.awaits)
        return True


def _ordered_keys(keys: Keys) -> tuple[str, ...]:
    """The held keys of orders across tasks, and of those within a task."""
    return tuple(key for key in keys.holds if key.startswith((_ACROSS_TASKS, "j ")))


def _completed(entry: Entry | Head, keys: Keys) -> Keys:
    """A plugin can give a job other ordered keys than its entry has.

    Such a job follows all earlier jobs, and the events that start ordered jobs.
    """
    if entry.kind != "job" and not keys.is_ordered:
        return keys
    own = (f"j {entry.name}", _ACROSS_TASKS)
    # Without middleware, only a new limit reorders a job, and its keys are right once they say
    # that it is ordered.
    if entry.is_reordered and (not keys.is_ordered or _CHANGED_ORDER in keys.awaits):
        return Keys((*keys.holds, *own, _CHANGED_ORDER), keys.awaits + own, is_ordered=True)
    return keys._replace(holds=keys.holds + own)
