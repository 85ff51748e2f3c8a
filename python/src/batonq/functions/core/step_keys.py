"""The idempotency keys of steps. The cases of test/conformance/step-keys.json specify them.

A key ends with the name of its step. If an HTTP header cannot carry that name, the key can take a
short form, which ends with a hash. Stored runs can have steps that have used the long form: those
of releases before 0.5, and those of 0.5 without `batonq.v2`. A second key could repeat the effect,
so a step gets a short key only where no worker has used its long key:

- Keys are short after the marker `SHORT_KEYS`.
- The marker cannot be set if a lost worker may have run a step under its long key. A call can then
  still begin with a short key, because the server keeps the key of a call for retries, and no
  worker has to compute it again.
"""

import re
from base64 import urlsafe_b64encode
from hashlib import sha256
from typing import Any

from .history import SHORT_KEYS, History, fits_header
from .replay import Replay
from .step import Step

#: 132 bits. With a run id and one-digit numbers, a key has 63 characters, within the 64 that strict
#: payment APIs accept.
_HASH_CHARACTERS = 22
#: The key of a `send` or `ask` is the default id of its message.
_KEYED_KINDS = ("step", "task", "send", "ask")


def format_key(prefix: str, round: int, name: str, *, may_be_short: bool) -> str:
    """`prefix` is `<run id>:<generation>`. A name that fits a header always stays in its key."""
    if not may_be_short or fits_header(name):
        return f"{prefix}:{round}:{name}"
    digest = urlsafe_b64encode(sha256(name.encode()).digest()).decode()
    return f"{prefix}:{round}-{digest[:_HASH_CHARACTERS]}"


def is_short_key(key: str) -> bool:
    """Whether the key has the short form, which ends with a hash."""
    return re.match(r"[^:]+:\d+:\d+-", key) is not None


def key_of(prefix: str, history: History, name: str, *, may_begin_short: bool = False) -> str:
    """With `may_begin_short`, the step takes the short form unless its history has the long one."""
    is_short = SHORT_KEYS in history.steps or history.has_short_key.get(name, may_begin_short)
    reset = history.resets.get(name)
    return format_key(prefix, reset.round if reset else 0, name, may_be_short=is_short)


def key_owner(step: Step) -> str:
    """The name of the step whose key this step uses.

    A recovery is another attempt of the step that it recovers.
    """
    return step.spec.compensates if step.spec.is_recovery else step.name


class StepKeys:
    """Chooses the form of the keys in one execution."""

    def __init__(self, replay: Replay[Any], prefix: str) -> None:
        self._replay = replay
        self._prefix = prefix
        #: An earlier job may have run the steps that follow from the records up to this number,
        #: without recording them.
        self._doubted_to = -1
        #: A step whose name fits no header may have begun under its long key, even unrecorded.
        self._has_long_key = False

    def is_clean_after(self, kind: str) -> bool:
        """Whether a job that ends with this kind of result has left no step unrecorded.

        The next job may then set the marker. A job that ends as `held` qualifies only if it has got
        past the records after which an earlier job may have run a step. See `isClean` in
        docs/protocol.md. After a wrong true, the next job could give a short key to a step that has
        run under its long one, and it could take effect twice.
        """
        if self._has_long_key:
            return False
        return kind == "suspended" or (kind == "held" and self._replay.after > self._doubted_to)

    def start_job(self, *, is_clean: bool) -> None:
        """Call it when a job has read the history. `is_clean`: no step was left unrecorded."""
        self._doubted_to = -1 if is_clean else self._replay.history.last_number

    def begin(self, step: Step) -> bool:
        """The step is about to start or be cancelled. Returns whether the marker goes first."""
        cursor, history = self._replay.cursor, self._replay.history
        if fits_header(step.name) or step.spec.kind not in _KEYED_KINDS:
            return False
        is_doubted = step.after <= self._doubted_to
        # Where a lost worker may have come this far, the marker cannot be set. But a call takes
        # effect only through its record, so it can begin with a short key of its own.
        if cursor.marker(SHORT_KEYS) or (is_doubted and _is_kept_by_server(step)):
            return False
        # The marker changes the keys of all steps of the run. If one of them may have used its long
        # key, the marker would give it a second key, and it could take effect twice.
        # `history.has_short_key` holds only the steps whose names fit no header, so false there
        # means that such a step has a long key. Steps with ordinary names never prevent the marker,
        # because it does not change their keys.
        if self._has_long_key or is_doubted or not all(history.has_short_key.values()):
            self._has_long_key = True
            return False
        cursor.mark(SHORT_KEYS)
        return True

    def of(self, step: Step) -> str:
        """The key of a step that starts."""
        replay = self._replay
        # A call can be requested in the checkpoint that commits the marker.
        is_short = bool(replay.cursor.marker(SHORT_KEYS)) or _is_kept_by_server(step)
        return key_of(self._prefix, replay.history, key_owner(step), may_begin_short=is_short)


def _is_kept_by_server(step: Step) -> bool:
    """Whether the server keeps this step's key, so that no worker has to compute it again.

    That holds for the call of a task, unless a compensation by key needs the key, or the call is
    itself a recovery.
    """
    return step.spec.kind == "task" and not (step.spec.is_undone_by_key or step.spec.is_recovery)
