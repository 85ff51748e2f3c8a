"""An exception as it is stored with an attempt."""

import os
import traceback

from .errors import BatonError, Fatal
from .gen.wire import JobError
from .secret_text import without_tags

_PACKAGE = os.path.dirname(__file__) + os.sep


def error_of(raised: BaseException, code: str | None = None) -> JobError:
    """Converts an exception. `code` defaults to its class name. Omits the SDK's leading frames."""
    if code is None:
        own = getattr(raised, "code", None) if isinstance(raised, BatonError | Fatal) else None
        code = own or type(raised).__name__
    frames = raised.__traceback__
    while frames and frames.tb_frame.f_code.co_filename.startswith(_PACKAGE):
        frames = frames.tb_next
    # A long message must not displace the line that raised it.
    parts = traceback.format_exception(type(raised), raised, frames)
    stack = "".join(shortened(part, 2_000) for part in parts)
    return job_error(str(code), message_of(raised), stack.rstrip())


def job_error(code: str, message: str, stack: str = "") -> JobError:
    return JobError(
        code=shortened(code, 128), message=shortened(message, 8_192), stack=shortened(stack, 16_384)
    )


def message_of(raised: BaseException) -> str:
    try:
        return str(raised) or type(raised).__name__
    except Exception:
        return "an error that cannot be read"


def shortened(text: str, characters_max: int) -> str:
    """Returns valid Unicode, cut in the middle if too long: a traceback's end matters most."""
    text = without_tags(text)
    if len(text) > characters_max:
        half = (characters_max - 3) // 2
        text = f"{text[:half]} … {text[-half:]}"
    return text.encode(errors="replace").decode()
