/** The server's spans of a job: call, submit, lease and end. The worker's own span stands between the last two. */
import {
  context,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  type Attributes,
  type Context,
} from "@opentelemetry/api";

import { readTraceParent, traceParentText } from "../base/trace-parent.ts";
import { VERSION } from "../base/version.ts";
import type { JobSpans } from "../engine/workers/dispatch/job-spans.ts";
import type { LeasedAttempt, JobDelivery } from "../engine/workers/dispatch/worker-session.ts";
import type { JobSpec } from "../engine/jobs/domain/job-spec.ts";

export interface CallSpan {
  readonly traceParent: string;
  /** @param status the name of a gRPC status */
  end(status: string): void;
}

export function createJobSpans(): JobSpans {
  const tracer = trace.getTracer("@baton/server", VERSION);
  /** Does work inside of a span. @param given the caller's span */
  const within = async <Result>(
    name: string,
    attributes: Attributes,
    given: string | undefined,
    work: (own: string) => Promise<Result>,
  ): Promise<Result> => {
    const parent = contextOf(given);
    const common = { "messaging.system": "baton", "messaging.operation.type": "send" };
    const span = tracer.startSpan(
      name,
      { kind: SpanKind.PRODUCER, attributes: { ...common, ...attributes } },
      parent,
    );
    try {
      const own = traceParentText(span.spanContext());
      return await context.with(trace.setSpan(parent, span), () => work(own));
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      span.setStatus({ code: SpanStatusCode.ERROR, message });
      throw error;
    } finally {
      span.end();
    }
  };
  return {
    submit: (specs, work) => {
      const [first] = specs;
      const given = first?.traceParent;
      const attributes = {
        "messaging.batch.message_count": specs.length,
        "baton.task": first?.task ?? "",
      };
      return within(`submit ${first?.task ?? ""}`, attributes, given, (own) =>
        work(
          specs.map((spec) => (spec.traceParent === given ? { ...spec, traceParent: own } : spec)),
        ),
      );
    },
    startRun: (workflow, given, work) =>
      within(`start ${workflow}`, { "baton.workflow": workflow }, given, work),
    leased: (jobs, worker) => {
      const now = new Date();
      for (const job of jobs) {
        const parent = job.options?.traceParent;
        if (parent === undefined) continue;
        // The time at which later attempts were ready is not stored.
        const startTime = job.attempt === 1 && job.createdAt < now ? job.createdAt : now;
        const attributes = { ...attributesOf(job.id, job), "baton.worker": worker };
        tracer
          .startSpan(`lease ${job.lane.task}`, { startTime, attributes }, contextOf(parent))
          .end(now);
      }
    },
    ended: (held, outcome, tookMs) => {
      const parent = held.options?.traceParent;
      if (parent === undefined) return;
      const now = Date.now();
      const attributes = { ...attributesOf(held.jobId, held), "baton.outcome": outcome };
      tracer
        .startSpan(
          `end ${held.lane.task}`,
          { startTime: now - tookMs, attributes },
          contextOf(parent),
        )
        .end(now);
    },
  };
}

export function startCall(path: string, given: string | undefined): CallSpan {
  const [, service, method] = path.split("/");
  const attributes = { "rpc.system": "grpc", "rpc.service": service, "rpc.method": method };
  const span = trace
    .getTracer("@baton/server", VERSION)
    .startSpan(path.slice(1), { kind: SpanKind.SERVER, attributes }, contextOf(given));
  return {
    traceParent: traceParentText(span.spanContext()),
    end: (status) => {
      if (status !== "OK") span.setStatus({ code: SpanStatusCode.ERROR, message: status });
      span.end();
    },
  };
}

function contextOf(traceParent: JobSpec["traceParent"]): Context {
  const parent = traceParent === undefined ? undefined : readTraceParent(traceParent);
  if (parent === undefined) return ROOT_CONTEXT;
  return trace.setSpanContext(ROOT_CONTEXT, { ...parent, isRemote: true });
}

function attributesOf(
  jobId: string,
  { lane, attempt }: Pick<LeasedAttempt | JobDelivery, "lane" | "attempt">,
) {
  return {
    "messaging.system": "baton",
    "messaging.destination.name": lane.queue,
    "messaging.message.id": jobId,
    "baton.task": lane.task,
    "baton.attempt": attempt,
  };
}
