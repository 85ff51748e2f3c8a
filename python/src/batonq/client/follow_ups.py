"""Keeps a retried handler or step from creating or sending the same things again."""

import json
import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from hashlib import sha256
from heapq import heappop, heappush
from threading import Lock
from time import monotonic
from typing import Any, Literal, NoReturn

from ..errors import BatonError, refuse
from ..started_by import started_by
from .settings import Settings
from .submissions import Submission

# These options can differ between attempts, so the idempotency key does not depend on them.
_CHANGING = frozenset({"delayMs", "runAt", "deadlineMs", "priority"})
# Calls still get automatic keys for this long after their handler or step has ended. The other SDKs
# use the same value.
_AFTER_END_S = 60


class FollowUps:
    """Makes idempotency keys for one attempt's calls. Equal calls are numbered, so each counts."""

    key_suffix = ""
    """The server sends this suffix when the handler loads an earlier attempt's checkpoint."""
    position: bytes | None = None
    """The JSON of the checkpoint that the handler has loaded, or has saved since then."""

    def __init__(self, own_key: str) -> None:
        self._own_key = own_key
        self._highest = Counter[str]()
        self._free = defaultdict[str, list[int]](list)
        self._lock = Lock()
        self._ended_at = math.inf

    def end(self) -> None:
        """Records that the handler or step has returned or raised."""
        self._ended_at = monotonic()

    def gives_keys(self) -> bool:
        """Whether calls still get automatic keys, which they do for a while after `end`.

        When one branch of a `gather` fails the handler, the other branches keep running. Without
        keys, the retry would repeat their calls. But a thread or task that the handler has left
        behind may later serve other jobs, so it must not get keys forever.
        """
        return started_by() is not None or monotonic() - self._ended_at < _AFTER_END_S

    def take(self, head: object, body: bytes, in_outbox: bool, on_failure: ExitStack) -> str:
        """Returns the next key for a call with this `head` and `body`.

        The server recognises the key's prefix, and does not compare the options of such requests.

        The server compares the suffix with the time at which the first call arrived. An outbox
        entry can arrive after a checkpoint that was saved after its commit, and a new entry would
        then be dropped as its duplicate. So the key of an entry has the latest checkpoint instead,
        which is also the one from which a retry continues.
        """
        position = in_outbox and (self.position or b"")
        text = json.dumps([self._own_key, position, head], sort_keys=True, default=str)
        digest = sha256(text.encode() + body).hexdigest()
        with self._lock:
            if self._free.get(digest):
                number = heappop(self._free[digest])
            else:
                number = self._highest[digest] = self._highest[digest] + 1
        on_failure.callback(self._give_back, digest, number)
        return f"baton:follow-up:{digest}:{number}{'' if in_outbox else self.key_suffix}"

    def _give_back(self, digest: str, number: int) -> None:
        with self._lock:
            heappush(self._free[digest], number)


class BatchFollowUps(FollowUps):
    """Refuses calls without a key: Baton cannot know which item of a batch a call is for."""

    def take(self, *_call: object) -> NoReturn:
        refuse(
            "A batch handler must give each job, run, signal, message and event an idempotency_key "
            "or id, because its retry can have other items. Use item.job.idempotency_key of the "
            "item that the call is for."
        )


FOLLOW_UPS: ContextVar[FollowUps | None] = ContextVar("baton_follow_ups", default=None)


def lasting(options: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in options.items() if name not in _CHANGING}


@contextmanager
def follow_up_keys(
    settings: Settings,
    kind: Literal["job", "run", "signal", "message"],
    given: Sequence[Submission],
    *,
    in_outbox: bool = False,
) -> Iterator[Sequence[Submission]]:
    """Inside a handler or step, gives an idempotency key to each submission that has none.

    A call that raises may have taken effect. Its numbers are given back, because with other numbers
    a repeat of the call would take effect again.
    """
    calling = FOLLOW_UPS.get()
    follow_ups = calling if calling and calling.gives_keys() else None

    def keyed(one: Submission) -> Submission:
        if follow_ups is None or "idempotencyKey" in one.options:
            return one
        head = [settings.namespace, kind, one.name, lasting(one.options)]
        key = follow_ups.take(head, one.input.json, in_outbox, on_failure)
        return one._replace(options={**one.options, "idempotencyKey": key})

    with ExitStack() as on_failure:
        try:
            yield [keyed(one) for one in given]
        except BatonError as error:
            # An ask that ends with `no_reply` was delivered, so a repeat must get a new key.
            if error.code == "no_reply":
                on_failure.pop_all()
            raise
        on_failure.pop_all()
