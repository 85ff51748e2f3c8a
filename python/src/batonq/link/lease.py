"""How long a worker may believe that its jobs are its own. See docs/adr/0035.

An expired lease is only a suspicion: nothing starts, but attempts last until a server calls them
stale.
"""

from collections.abc import Callable

from ..pipe import now

_ORPHANED_S = 300
"""After this long without an answer, all handlers are aborted: no cancel could reach them."""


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
        """Whether a server still answers. Even without its database, it can take outcomes later."""
        return self.is_valid or now() < self._answered_at + self._length_s()

    @property
    def is_orphaned(self) -> bool:
        return not self.is_valid and now() >= self._answered_at + _ORPHANED_S

    @property
    def needs_renewals(self) -> bool:
        """Whether less than half remains of the lease that the stream has last granted."""
        return self._stream_ends_at - now() < self._length_s() / 2

    def check(self) -> None:
        """Reports an expiry that is due.

        Call it before each message too: a process that was suspended can read one before its next
        tick.
        """
        if self.is_valid:
            return
        if not self._is_expiry_told:
            self._is_expiry_told = True
            self._on_expired(False)
        if not self._is_orphan_told and self.is_orphaned:
            self._is_orphan_told = True
            self._on_expired(True)

    def confirm(self, ends_at: float) -> None:
        """Extends even an expired lease, because the stream has also named the stale attempts."""
        self._note_answer()
        self._stream_ends_at = max(self._stream_ends_at, ends_at)
        self._extend(ends_at)

    def renew(self, ends_at: float) -> None:
        """Extends only a valid lease: `RenewLease` cannot tell which jobs were reassigned."""
        self._note_answer()
        if self.is_valid:
            self._extend(ends_at)

    def _note_answer(self) -> None:
        self.check()
        self._answered_at, self._is_orphan_told = now(), False

    def _extend(self, ends_at: float) -> None:
        self.ends_at = max(self.ends_at, ends_at)
        self._is_expiry_told &= not self.is_valid
