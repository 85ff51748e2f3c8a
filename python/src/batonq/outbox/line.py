"""The pending entries of one namespace, in the order in which they were written.

An entry is sent only when no earlier entry that it could affect is left in the table. The server
describes these dependencies as keys that each entry holds or awaits. An entry that has to wait is
parked: claims skip it until the relay that parked it makes it due again. If that relay dies, the
parking expires.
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
# After a scan, the relay rests this many times as long, so scans take at most a fifth of the time.
_REST_TIMES = 4
# The prefix of the keys that order jobs across tasks.
_ACROSS_TASKS = "j*"
# Held by a job whose ordered keys a plugin has changed. The new keys could be any, so on a server
# with middleware every ordered job awaits this key.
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
        # For each key, the first position of an entry that was refused or waits for a refused one.
        self._stuck: dict[str, float] = {}
        self._refused_tasks: set[str] = set()
        self._unknown_from: tuple[float, str] = (math.inf, "")

    @property
    def is_closed(self) -> bool:
        return self._unknown_from[0] < math.inf

    def close(self, entry: Entry | Head) -> None:
        """Marks the keys from this entry on as unknown, so later entries treat all as held."""
        self._unknown_from = min(self._unknown_from, (entry.position, entry.id))

    def add(
        self, entry: Entry | Head, keys: Keys, error_code: str | None, is_quarantined: bool = False
    ) -> None:
        if is_quarantined:
            # A duplicate blocks nothing, because another job does its work.
            if error_code == "unique_conflict":
                return
            # A quarantined entry blocks only its ordered keys, as a dead job does.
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
        # By task, to include jobs that are parked behind the refused job and never get its error.
        is_apart = entry.kind == "job" and entry.name in self._refused_tasks
        for key in keys.holds:
            if is_stuck and key.startswith(("~", _ACROSS_TASKS) if is_apart else "~"):
                continue
            if is_stuck:
                self._stuck[key] = min(self._stuck.get(key, math.inf), entry.position)
            self._first[key] = min(self._first.get(key, own), own)

    def blocker_of(self, entry: Entry | Head, keys: Keys) -> str | None:
        """Returns the id of an earlier entry for which this entry must wait, or None."""
        for key in keys.awaits:
            position, id = min(self._first.get(key, self._unknown_from), self._unknown_from)
            if position < entry.position:
                return id
        return None


class Line:
    """Orders the entries of a namespace. `keys_of` returns their keys and the keys' version."""

    def __init__(
        self,
        store: Store,
        namespace: str,
        keys_of: Callable[[Sequence[Outline]], tuple[list[Keys], str]],
    ) -> None:
        self._store = store
        self._namespace = namespace
        self._keys_of = keys_of
        # Keys by version and entry id. Without them, each claim would read all waiting inputs.
        self._cache: dict[str, Keys] = {}
        self._cached_count = 0
        self._wake_at = self._rest_until = 0.0
        self._wake_seconds = _WAKE_SECONDS_MIN

    def note(self, change: Literal["parked", "gone"]) -> None:
        """Schedules the next `wake`, after an entry was parked or a possible blocker is gone."""
        self._wake_at = min(self._wake_at, 0 if change == "gone" else self._rest_until)
        self._wake_seconds = _WAKE_SECONDS_MIN

    def order(self, claimed: Sequence[Entry]) -> tuple[list[tuple[Entry, Keys]], HeldKeys]:
        """Returns the claimed entries that still exist, sorted, and the keys of earlier entries."""
        by_id = {one.id: one for one in claimed}
        outlines = self._store.outlines(list(by_id), is_claim=True)
        found, version = self._keys_of(outlines)
        entries = [
            (by_id[one.id], _completed(by_id[one.id], keys))
            for one, keys in zip(outlines, found, strict=True)
        ]
        entries.sort(key=lambda pair: pair[0].position)
        for entry in claimed:
            # Other entries' keys depend on which runs exist, and stale ones would mislead `wake`.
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

        # Skip reading a backlog of jobs if no claimed entry can wait for them.
        if not any(key.startswith("j") for key in awaited):
            has_jobs = any(key.startswith("~j") for key in awaited)
            held, has_parked = read("unrefused" if has_jobs else "none")
            # A parked entry that waits for a refused job holds fewer keys, so read the jobs too.
            if not (has_parked and any(held.blocker_of(*pair) for pair in entries)):
                return entries, held
        return entries, read("all")[0]

    def wake(self) -> None:
        """Makes up to one claim of parked entries due, if they wait at most for each other."""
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
        """Yields entries and keys in order until `held` is closed. A new key version closes it."""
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
        """Caches the keys of the entries that still exist. Returns False if the version changed."""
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
