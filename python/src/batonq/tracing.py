"""OpenTelemetry, for programs that have imported it. Spans are as in TypeScript."""

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from . import __version__


def is_tracing() -> bool:
    return hasattr(sys.modules.get("opentelemetry.trace"), "get_current_span")


def trace_parent() -> str:
    """The current span as a W3C `traceparent`, or empty."""
    if not is_tracing():
        return ""
    span = sys.modules["opentelemetry.trace"].get_current_span().get_span_context()
    if not span.is_valid:
        return ""
    return f"00-{span.trace_id:032x}-{span.span_id:016x}-{span.trace_flags:02x}"


@contextmanager
def continuing(parent: str) -> Iterator[None]:
    """Makes a `traceparent` current. An empty one begins a new trace."""
    from opentelemetry import context
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

    carrier = {"traceparent": parent}
    token = context.attach(TraceContextTextMapPropagator().extract(carrier, context.Context()))
    try:
        yield
    finally:
        context.detach(token)


@contextmanager
def span(name: str, attributes: Mapping[str, str | int], kind: str = "INTERNAL") -> Iterator[Any]:
    """Starts a span. It does not record exceptions, because their messages may contain secrets."""
    from opentelemetry import trace

    with trace.get_tracer("batonq", __version__).start_as_current_span(
        name,
        kind=trace.SpanKind[kind],
        attributes=attributes,
        record_exception=False,
        set_status_on_exception=False,
    ) as current:
        yield current


def record_failure(code: str, message: str, stack: str) -> None:
    """Records a failure on the current span."""
    if is_tracing():
        from opentelemetry import trace

        current = trace.get_current_span()
        fields = {"type": code, "message": message, "stacktrace": stack}
        current.add_event("exception", {f"exception.{name}": it for name, it in fields.items()})
        current.set_status(trace.StatusCode.ERROR, message)
