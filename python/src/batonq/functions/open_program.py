"""Chooses the rules of a run: those under which it has begun, whatever form its code has now."""

import logging
import zlib
from collections.abc import Callable
from typing import Any

from ..context import LOG_TARGET
from ..errors import BatonError, Fatal
from ..json_text import to_json
from .context import RunInfo, WorkflowContext
from .core.history import History
from .durable_program import DurableProgram
from .program import Body, Program, ProgramOptions, Steps
from .run_input import Reader, fix_input
from .workflow import Workflow


def open_program(
    workflow: Workflow[..., Any],
    run: RunInfo,
    input: object,
    history: History,
    options: ProgramOptions,
    write_log: Callable[[logging.LogRecord], object] = lambda _: None,
) -> Program:
    """Raises `Ended` if the input is invalid."""
    signature, text = workflow.signature, to_json("input", input)
    history.memory_bytes += len(text)

    def body_of(read: Reader) -> Body:
        async def run_code(steps: Steps) -> bytes:
            def write_live(record: logging.LogRecord) -> None:
                if not steps.is_replaying:
                    write_log(record)

            LOG_TARGET.set(write_live)
            args, kwargs = signature.split(await read(steps))
            ctx = WorkflowContext(steps, run, signature, write_live)
            value = await workflow.function(ctx, *args, **kwargs)
            try:
                if steps.has_made_up_results:
                    return b""
                is_exact = steps.is_durable and signature.result.is_composed
                return signature.result.encode_result(value, is_exact=is_exact)
            except BatonError as error:
                raise Fatal(error.message, code="invalid_result") from None

        return Body(run_code, zlib.crc32(run.id.encode()), workflow.renamed, workflow.removed)

    if (history.rules if history.has_begun else workflow._rules) == "durable":
        read = fix_input(history, signature, text, options.is_code_changed)
        return DurableProgram(history, body_of(read), options)
    from .legacy.lifecycle import LegacyProgram
    from .legacy.run_input import legacy_input

    # Earlier releases have recorded no rules. Code in the new form is written for strict stops.
    is_strict = (history.rules if workflow._rules == "durable" else workflow._rules) != "lenient"
    body = body_of(legacy_input(history, signature, text))
    return LegacyProgram(history, body, options, is_strict=is_strict, owner=signature)
