"""Copies the records of `logging` to the log of the job in which they arise."""

import logging
from collections.abc import Callable

from ..context import LOG_TARGET
from ..errors import BatonError, shown
from ..gen.wire import LogEntry, Timestamp
from ..job_error import shortened
from ..json_text import to_json
from ..values import escape

_TEXT_MAX = 16 * 1024
_LINES_MAX = 10_001
"""One line more than a server keeps for an attempt, so that it marks the log as truncated."""
_LEVELS = ((logging.ERROR, "error"), (logging.WARNING, "warn"), (logging.INFO, "info"))
_STANDARD = {*vars(logging.makeLogRecord({})), "message", "asctime"}
_FORMATTER = logging.Formatter()


class JobLogger(logging.Logger):
    """The logger of one attempt. It never raises, and is not part of `logging`'s hierarchy."""

    def __init__(self, send: Callable[[bytes], None]) -> None:
        super().__init__("batonq.job", logging.DEBUG)
        self._send = send
        self._count = 0

    def handle(self, record: logging.LogRecord) -> None:
        self._count += 1
        if self._count <= _LINES_MAX:
            self._send(_entry_of(record).SerializeToString())


class _Capture(logging.Handler):
    # Not `emit`, which takes a lock that an interrupted thread could leave locked.
    def handle(self, record: logging.LogRecord) -> bool:
        if target := LOG_TARGET.get():
            # Unset the target meanwhile: if it logs the record again, this would recurse forever.
            token = LOG_TARGET.set(None)
            try:
                target(record)
            finally:
                LOG_TARGET.reset(token)
        # Python prints warnings to stderr only if a logger has no handler at all. Keep that
        # fallback when this handler is the only one.
        if logging.lastResort and record.levelno >= logging.lastResort.level:
            logger: logging.Logger | None = logging.getLogger(record.name)
            while logger and logger.handlers in ([], [self]):
                logger = logger.parent
            if logger is None:
                logging.lastResort.handle(record)
        return True


_CAPTURE = _Capture()


def capture_logs() -> None:
    logging.root.addHandler(_CAPTURE)
    # By default, `dictConfig` disables the loggers of all modules that were imported before it.
    logging.getLogger("batonq.worker").disabled = False


def has_console() -> bool:
    return any(one is not _CAPTURE for one in logging.root.handlers)


def log_to_console() -> None:
    handler = logging.StreamHandler()
    handler.setFormatter(logging.Formatter("%(asctime)s %(levelname)s %(message)s"))
    # Django's own records already have their handlers.
    handler.addFilter(lambda record: not record.name.startswith("django."))
    logging.root.addHandler(handler)


def log_by_default() -> None:
    """Does nothing if the application has configured the root logger."""
    if not has_console():
        logging.root.setLevel(logging.INFO)
        log_to_console()


def _entry_of(record: logging.LogRecord) -> LogEntry:
    try:
        message = _FORMATTER.format(record)
    except Exception:
        message = f"{shown(record.msg)} % {shown(record.args)}"
    extra = {name: value for name, value in vars(record).items() if name not in _STANDARD}
    try:
        fields = to_json("fields", extra) if extra else b""
    except BatonError:
        fields = to_json("fields", {str(name): shown(value) for name, value in extra.items()})
    fields = escape(fields)
    return LogEntry(
        at=Timestamp(seconds=int(record.created), nanos=int(record.created % 1 * 1e9)),
        level=next((name for level, name in _LEVELS if record.levelno >= level), "debug"),
        message=shortened(message, _TEXT_MAX),
        fields=fields if len(fields) <= _TEXT_MAX else b'{"note":"the fields exceed 16 KiB"}',
    )
