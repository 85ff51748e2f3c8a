/** A log line for each gRPC call, and a span for those whose messages cannot carry a trace. */
import type { Logger } from "pino";

import { traceParentOf } from "../api/grpc/entrance-request.ts";
import type { WatchCall } from "../api/grpc/methods.ts";
import { readTraceParent } from "../base/trace-parent.ts";
import type { Tracing } from "./tracing.ts";

export function watchCalls(logger: Logger, tracing: Tracing | undefined): WatchCall {
  return (method, call) => {
    const isTraced = tracing !== undefined && !method.startsWith("/baton.");
    if (!isTraced && !logger.isLevelEnabled("debug")) return undefined;
    const startMs = performance.now();
    const span = isTraced ? tracing.startCall(method, traceParentOf(call)) : undefined;
    // What the handler submits continues this span.
    if (span !== undefined) call.metadata.set("traceparent", span.traceParent);
    const { traceId, spanId } = readTraceParent(traceParentOf(call) ?? "") ?? {};
    return ({ status }) => {
      span?.end(status);
      const durationMs = Math.round(performance.now() - startMs);
      logger[isTraced ? "info" : "debug"]({ method, status, durationMs, traceId, spanId }, "call");
    };
  };
}
