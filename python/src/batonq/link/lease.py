"""How long a worker may believe that its jobs are its own. See docs/adr/0035.

An expired lease is only a suspicion: nothing starts, but attempts last until a server calls them
stale.
"""

from collections.abc import Callable

from ..pipe import now

_ORPHANED_S = 300
"""Without any answer for this long, no cancel or timeout could reach the handlers."""


class Lease:
    """`on_expired` is called once for each expiry, and again with True if the worker is orphaned.

    `length_s` gives the whole lease.
    """

    def __init__(self, length_s: Callable[[], float], on_expired: Callable[[bool], None]) -> None:
        self.ends_at = 0.0
        self._length_s = length_s
        self._on_expired = on_expired
        self._stream_ends_at = 0.0
        self._answered_at = now()
        self._is_expiry_told = True
        self._is_orphan_told = False

    @property
    def is_valid(self) -> bool:
        return now() < self.ends_at

    @property
    def is_in_contact(self) -> bool:
        """A server that has lost its database still answers, and can take outcomes later."""
        return self.is_valid or now() < self._answered_at + self._length_s()

    @property
    def is_orphaned(self) -> bool:
        return not self.is_valid and now() >= self._answered_at + _ORPHANED_S

    @property
    def needs_renewals(self) -> bool:
        """Less than half is left of what the stream has granted."""
        return self._stream_ends_at - now() < self._length_s() / 2

    def check(self) -> None:
        """Call it before each message too: a suspended process can read one before it ticks."""
        if self.is_valid:
            return
        if not self._is_expiry_told:
            self._is_expiry_told = True
            self._on_expired(False)
        if not self._is_orphan_told and self.is_orphaned:
            self._is_orphan_told = True
            self._on_expired(True)

    def confirm(self, ends_at: float) -> None:
        """The stream has answered. It has also named the stale attempts, so it can end a gap."""
        self._note_answer()
        self._stream_ends_at = max(self._stream_ends_at, ends_at)
        self._extend(ends_at)

    def renew(self, ends_at: float) -> None:
        """`RenewLease` has answered. It cannot tell which jobs were reassigned during a gap."""
        self._note_answer()
        if self.is_valid:
            self._extend(ends_at)

    def _note_answer(self) -> None:
        self.check()
        self._answered_at, self._is_orphan_told = now(), False

    def _extend(self, ends_at: float) -> None:
        self.ends_at = max(self.ends_at, ends_at)
        self._is_expiry_told &= not self.is_valid
