"""Keeps a retried handler from creating its follow-up jobs and runs again."""

import json
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from hashlib import sha256
from heapq import heappop, heappush
from threading import Lock
from typing import Literal

from .submissions import Submission

# These can differ between attempts.
_CHANGING = frozenset({"delayMs", "runAt", "deadlineMs", "priority"})


class FollowUps:
    """The submits and starts of one attempt. Equal ones are numbered, so each takes effect."""

    key_suffix = ""
    """From the server, once the handler has loaded the checkpoint of an earlier attempt."""

    def __init__(self, parent_key: str, parent_id: str) -> None:
        self._parent_id = parent_id
        self._parent_key = parent_key
        self._highest = Counter[str]()
        self._free = defaultdict[str, list[int]](list)
        self._lock = Lock()

    def keyed(self, kind: str, one: Submission, on_failure: ExitStack) -> Submission:
        """The server knows the prefix, and does not compare the options of such requests."""
        if "idempotencyKey" in one.options:
            return one
        options = {name: value for name, value in one.options.items() if name not in _CHANGING}
        head = json.dumps([self._parent_key, kind, one.name, options], sort_keys=True, default=str)
        digest = sha256(head.encode() + one.input.json).hexdigest()
        with self._lock:
            if self._free.get(digest):
                number = heappop(self._free[digest])
            else:
                number = self._highest[digest] = self._highest[digest] + 1
        on_failure.callback(self._give_back, digest, number)
        # The server keeps the key while the job with this id can run again.
        key = f"baton:follow-up:{digest}:{number}{self.key_suffix}/{self._parent_id}"
        return one._replace(options={**one.options, "idempotencyKey": key})

    def _give_back(self, digest: str, number: int) -> None:
        with self._lock:
            heappush(self._free[digest], number)


FOLLOW_UPS: ContextVar[FollowUps | None] = ContextVar("baton_follow_ups", default=None)


@contextmanager
def follow_up_keys(
    kind: Literal["job", "run"], given: Sequence[Submission]
) -> Iterator[Sequence[Submission]]:
    """Inside a handler, gives an idempotency key to each submission that has none.

    A call that raises may have taken effect. Its numbers are given back, because with other numbers
    a repeat of the call would take effect again.
    """
    follow_ups = FOLLOW_UPS.get()
    with ExitStack() as on_failure:
        yield [follow_ups.keyed(kind, one, on_failure) for one in given] if follow_ups else given
        on_failure.pop_all()
