"""Notices a blocked event loop, and names the handler that blocks it."""

import asyncio
import logging
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Any

from ..loop_state import NO_ATTEMPT, UNKNOWN, LoopState
from ..pipe import now
from .attempt import Attempt

_INTERVAL_S = 0.25
_BLOCKED_S = 0.75
_logger = logging.getLogger("batonq.worker")


class BlockWatch:
    """A thread that watches the loop. It calls `attempt_of` to find the attempt of a task."""

    def __init__(
        self, state: LoopState, attempt_of: Callable[[asyncio.Task[Any]], Attempt | None]
    ) -> None:
        self._state = state
        self._attempt_of = attempt_of
        self._loop = asyncio.get_running_loop()
        self._thread_id = threading.get_ident()
        self._closed = threading.Event()
        self._warned_tasks: set[str] = set()
        self._beat()
        threading.Thread(target=self._watch, name="baton-block-watch", daemon=True).start()

    @property
    def blocked_s(self) -> float:
        return now() - self._beat_at

    @property
    def is_late(self) -> bool:
        return self.blocked_s > 2 * _INTERVAL_S

    def close(self) -> None:
        self._closed.set()
        self._timer.cancel()

    def _beat(self) -> None:
        self._beat_at, self._state.blocker = now(), NO_ATTEMPT
        self._timer = self._loop.call_later(_INTERVAL_S, self._beat)

    def _watch(self) -> None:
        before = None
        while not self._closed.wait(_INTERVAL_S):
            task = _running_task(self._loop) if self.blocked_s > _INTERVAL_S else None
            # Blame a task only if two checks in a row find it: a loop that is merely busy switches
            # tasks.
            if task and task is before and self.blocked_s > _BLOCKED_S:
                self._blame(task)
            before = task

    def _blame(self, task: asyncio.Task[Any]) -> None:
        attempt = self._attempt_of(task)
        self._state.blocker = attempt.serial if attempt else UNKNOWN
        name = attempt.job.task if attempt else ""
        if name not in self._warned_tasks and (frame := sys._current_frames().get(self._thread_id)):
            self._warned_tasks.add(name)
            _logger.warning(
                "%s blocks the event loop, and the worker begins no job meanwhile; "
                "make it a def, or isolate it:\n%s",
                f"{name} {attempt.id}" if attempt else "a coroutine",
                "".join(traceback.format_stack(frame, 8)).rstrip(),
            )


def _running_task(loop: asyncio.AbstractEventLoop) -> asyncio.Task[Any] | None:
    try:
        return asyncio.current_task(loop)
    except RuntimeError:
        return None
