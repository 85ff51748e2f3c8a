/**
 * OpenTelemetry spans around handlers and steps, and the trace context that jobs carry from their submit to their worker.
 * `@opentelemetry/api` is an optional peer dependency. If it is not installed, these functions do nothing.
 */
import type { JobError } from "../gen/baton/v1/job.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import { memberAt } from "./member-at.ts";
import { requireOpenTelemetry } from "./require-open-telemetry.cjs";
import { Redactor } from "./redactor.ts";
import { VERSION } from "./version.ts";
import { messageOf } from "../worker/job-error.ts";

type Api = NonNullable<ReturnType<typeof requireOpenTelemetry>>;

/** Null if `@opentelemetry/api` is not installed, and undefined until the first use. */
let found: Api | null | undefined;

/** Loads the API on first use, because CLI commands never need it. */
function openTelemetry(): Api | null {
  if (found === undefined) found = requireOpenTelemetry();
  return found;
}

/** The span that is active where this is called, as a `traceparent` of W3C Trace Context. Absent without one. */
export function activeTraceParent(): string | undefined {
  const api = openTelemetry();
  if (api === null) return undefined;
  const span = api.trace.getSpanContext(api.context.active());
  if (span === undefined || !api.isSpanContextValid(span)) return undefined;
  return `00-${span.traceId}-${span.spanId}-${span.traceFlags.toString(16).padStart(2, "0")}`;
}

/** The trace id of a `traceparent`, for log lines. Undefined for a job without a trace. */
export function traceIdOf(traceParent: string): string | undefined {
  return TRACE_PARENT.exec(traceParent)?.[1];
}

const TRACE_PARENT = /^[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(?:-.*)?$/;

/** The span of one attempt of a step of a durable function. */
export interface StepSpan extends Pick<HandlerSpan, "run"> {
  end(error: JobError | undefined): void;
}

/** Starts a step's span as a child of the active span. Returns undefined if no span is active. */
export function startStepSpan(name: string, runId: string, attempt: number): StepSpan | undefined {
  const api = openTelemetry();
  if (api?.trace.getSpan(api.context.active()) === undefined) return undefined;
  const { trace, context, SpanStatusCode } = api;
  const attributes = { "baton.run_id": runId, "baton.step": name, "baton.attempt": attempt };
  // The suffix of a repeated step, such as `~2`, is removed, because collectors group spans by name.
  const span = trace
    .getTracer("@baton/sdk", VERSION)
    .startSpan(`step ${name.replace(/~\d+/, "")}`, { attributes });
  return {
    run: (work) => context.with(trace.setSpan(context.active(), span), work),
    end: (error) => {
      if (error !== undefined) {
        span.recordException(error);
        span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
      }
      span.end();
    },
  };
}

/** Adds attributes to the active span, if there is one. */
export function describeSpan(
  attributes: Readonly<Record<string, string | number | string[] | undefined>>,
): void {
  openTelemetry()?.trace.getActiveSpan()?.setAttributes(attributes);
}

/** An attribute of the active span. OpenTelemetry's API cannot read any, but the spans of its SDK show them. */
export function spanAttribute(name: string): unknown {
  return memberAt(openTelemetry()?.trace.getActiveSpan(), "attributes", name);
}

/** The span of one attempt's handler. */
export interface HandlerSpan {
  /** Runs `work` inside of the span: spans that it starts, and jobs that it submits, are its children. */
  run<Result>(work: () => Result): Result;
  /** @param error why the attempt failed; undefined when it did not */
  end(error: unknown): void;
}

/** Starts the span of a handler as a child of what submitted its job. Undefined when it is not recorded. */
export function startHandlerSpan(job: LeasedJob): HandlerSpan | undefined {
  const api = openTelemetry();
  if (api === null) return undefined;
  const { trace, context, SpanKind, SpanStatusCode } = api;
  const [, traceId = "", spanId = "", flags = "0"] = TRACE_PARENT.exec(job.traceParent) ?? [];
  const parent =
    traceId === ""
      ? api.ROOT_CONTEXT
      : trace.setSpanContext(api.ROOT_CONTEXT, {
          traceId,
          spanId,
          traceFlags: Number.parseInt(flags, 16),
          isRemote: true,
        });
  const span = trace.getTracer("@baton/sdk", VERSION).startSpan(
    `run ${job.task}`,
    {
      kind: SpanKind.CONSUMER,
      attributes: {
        "messaging.system": "baton",
        "messaging.operation.type": "process",
        "messaging.destination.name": job.queue,
        "messaging.message.id": job.jobId,
        "baton.task": job.task,
        "baton.attempt": job.attempt,
      },
    },
    parent,
  );
  // If the job has a trace, even a span that is not recorded is kept, so that its context propagates to further jobs.
  if (!span.isRecording() && traceId === "") return undefined;
  const inside = trace.setSpan(parent, span);
  return {
    run: (work) => context.with(inside, work),
    end: (error) => {
      if (error !== undefined) {
        const { message, stack } = new Redactor(job.secrets?.secrets ?? []).error({
          code: "",
          message: messageOf(error),
          stack: error instanceof Error ? error.stack : undefined,
        });
        const recorded =
          error instanceof Error ? { name: error.name, message, ...(stack && { stack }) } : message;
        // If there are no secrets to redact, the original error is recorded, because it has more details, such as its code.
        span.recordException(
          job.secrets === undefined && error instanceof Error ? error : recorded,
        );
        span.setStatus({ code: SpanStatusCode.ERROR, message });
      }
      span.end();
    },
  };
}
