"""Joins a function's code with the input and the history of a run."""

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
from .program import Body, ProgramOptions, Steps
from .run_input import fix_input
from .workflow import Workflow


def open_program(
    workflow: Workflow[..., Any],
    run: RunInfo,
    input: object,
    history: History,
    options: ProgramOptions,
    write_log: Callable[[logging.LogRecord], object] = lambda _: None,
) -> DurableProgram:
    """Raises `Ended` if the input is invalid."""
    signature, text = workflow.signature, to_json("input", input)
    history.memory_bytes += len(text)
    read = fix_input(history, signature, text, options.is_code_changed)

    async def run_code(steps: Steps) -> bytes:
        def write_live(record: logging.LogRecord) -> None:
            if not steps.is_replaying:
                write_log(record)

        LOG_TARGET.set(write_live)
        args, kwargs = signature.split(await read(steps))
        ctx = WorkflowContext(steps, run, signature, write_live)
        value = await workflow.function(ctx, *args, **kwargs)
        try:
            return signature.result.encode_result(value, is_exact=signature.result.is_composed)
        except BatonError as error:
            raise Fatal(error.message, code="invalid_result") from None

    body = Body(run_code, zlib.crc32(run.id.encode()), workflow.renamed, workflow.removed)
    return DurableProgram(history, body, options)
