"""Which attempts have the slots of a worker, and which get them next.

While steps are short, a function that only waits for a checkpoint lends its slot to another. More
functions then share each commit, and no more code runs at once than there are slots.
"""

from collections.abc import Callable

from ..gen.wire import Hello
from ..pipe import now

_WAIT_S_MAX = 0.06
"""The longest wait for a slot if slots are lent. Then the job goes back, for another worker."""
_LENT_MAX = 50
_TURNS_MIN = 50
"""The number of short turns before slots are lent. A turn is the wait for a slot plus its use."""

Granted = Callable[[bool], None]


class Slots:
    """Counts the slots of a worker. Attempts are identified by their serial numbers."""

    def __init__(self, hello: Hello) -> None:
        self._count, self._places = hello.slots, hello.slots + hello.prefetch
        self._may_lend = hello.HasField("automatic_prefetch")
        self._waiting: dict[int, tuple[int, float, Granted]] = {}
        self._taken: dict[int, tuple[int, float]] = {}
        self._lenders: set[int] = set()
        self._waiting_count = self._taken_count = 0
        self._credit = -_TURNS_MIN
        self._has_lent = False

    @property
    def is_half_free(self) -> bool:
        return 2 * (self._taken_count + self._waiting_count + len(self._lenders)) <= self._count

    def has_room(self, count: int) -> bool:
        return self._has_lent or self._taken_count + self._waiting_count + count <= self._places

    def offer(self) -> int | None:
        """Returns the value for `lent_slots` in the next message to the server."""
        self._has_lent |= self._credit > 0
        return max(0, self._credit) if self._has_lent else None

    def request(self, serial: int, count: int, granted: Granted) -> None:
        self._lenders.discard(serial)
        self._waiting[serial] = count, now(), granted
        self._waiting_count += count

    def release(self, serial: int) -> None:
        self._lenders.discard(serial)
        self._waiting_count -= self._waiting.pop(serial, (0,))[0]
        self._taken_count -= self._taken.pop(serial, (0,))[0]

    def lend(self, serial: int) -> bool:
        """Frees the attempt's slot if it may be lent. After True, the attempt must `request` it."""
        count, since = self._taken.get(serial, (0, 0))
        if not self._may_lend or count != 1:
            return False
        turn_s = now() - since
        change = 1 if turn_s < _WAIT_S_MAX / 2 else -1 if turn_s < _WAIT_S_MAX else -2 * _LENT_MAX
        self._credit = max(-_TURNS_MIN, min(self._credit + change, _LENT_MAX))
        self.release(serial)
        self._lenders.add(serial)
        return True

    def fill(self) -> None:
        """Grants free slots in the order of arrival, which the server's timeouts assume."""
        while self._waiting:
            serial, (count, since, granted) = next(iter(self._waiting.items()))
            is_free = not self._taken or self._taken_count + count <= self._count
            if not is_free and not (self._may_lend and now() > since + _WAIT_S_MAX):
                return
            self.release(serial)
            if is_free:
                self._taken[serial] = count, since
                self._taken_count += count
            else:
                self._credit = -_TURNS_MIN
            granted(is_free)
