/** Traces by OpenTelemetry. Its SDK is loaded only when tracing is on. */
import type * as Sdk from "@opentelemetry/sdk-trace";

import { VERSION } from "../base/version.ts";
import type { JobSpans } from "../engine/workers/dispatch/job-spans.ts";
import type { CallSpan } from "./job-tracer.ts";
import { readOtelSettings, type Environment, type OtelSettings } from "./otel-settings.ts";

export interface TracingOptions {
  readonly environment: Environment;
  /** Unless OTEL_SERVICE_NAME says another. */
  readonly service: "baton-server" | "baton-worker";
  readonly onWarning: (message: string) => void;
}

export interface Tracing {
  readonly spans: JobSpans;
  /** Starts the span of a gRPC call. @param given the caller's span */
  startCall(path: string, given: string | undefined): CallSpan;
  /** Sends what is left, for some seconds at most. */
  stop(): Promise<void>;
}

/** Spans that were not sent by then are lost. */
const STOP_MS_MAX = 5_000;

/** Set once tracing is on. */
let activeFields: (() => object) | undefined;

/** The trace and span in which a log line is written, for every line of a logger. */
export function traceLogFields(): object {
  return activeFields?.() ?? {};
}

/** Starts tracing for this process, if it is on. */
export async function startTracing(options: TracingOptions): Promise<Tracing | undefined> {
  const { environment, service, onWarning } = options;
  const settings = readOtelSettings(environment, onWarning);
  if (settings === undefined) return undefined;
  const [api, sdk, resources, hooks, { createJobSpans, startCall }] = await Promise.all([
    import("@opentelemetry/api"),
    import("@opentelemetry/sdk-trace"),
    import("@opentelemetry/resources"),
    import("@opentelemetry/context-async-hooks"),
    import("./job-tracer.ts"),
  ]);
  const sampler = samplerOf(settings, sdk);
  const exporter = await exporterOf(settings);
  const tell = (message: string): void => onWarning(message);
  const ignore = (): void => undefined;
  api.diag.setLogger(
    { error: tell, warn: tell, info: ignore, debug: ignore, verbose: ignore },
    { logLevel: api.DiagLogLevel.WARN, suppressOverrideMessage: true },
  );
  const deployment = environment["CONDUCTOR_ENV"];
  const provider = new sdk.TracerProvider({
    resource: resources
      .resourceFromAttributes({
        "service.name": service,
        "service.version": VERSION,
        ...(deployment && { "deployment.environment.name": deployment }),
      })
      .merge(
        resources.detectResources({
          detectors: [resources.resourceAttributesEnvDetector, resources.serviceNameEnvDetector],
        }),
      ),
    sampler,
    spanProcessors: [new sdk.BatchSpanProcessor({ exporter })],
  });
  api.trace.setGlobalTracerProvider(provider);
  api.context.setGlobalContextManager(new hooks.AsyncLocalStorageContextManager().enable());
  activeFields = () => {
    const span = api.trace.getActiveSpan()?.spanContext();
    return span === undefined ? {} : { traceId: span.traceId, spanId: span.spanId };
  };
  return {
    spans: createJobSpans(),
    startCall,
    stop: async () => {
      activeFields = undefined;
      const late = AbortSignal.timeout(STOP_MS_MAX);
      const ended = new Promise<void>((resolve) => late.addEventListener("abort", () => resolve()));
      await Promise.race([provider.shutdown().catch(() => undefined), ended]);
      api.trace.disable();
      api.context.disable();
      api.diag.disable();
    },
  };
}

async function exporterOf({ protocol, url }: OtelSettings): Promise<Sdk.SpanExporter> {
  const { OTLPTraceExporter } = await (protocol === "grpc"
    ? import("@opentelemetry/exporter-trace-otlp-grpc")
    : import("@opentelemetry/exporter-trace-otlp-proto"));
  return new OTLPTraceExporter({ url });
}

/** The start of a trace decides whether it is recorded; this is for traces that begin here. */
function samplerOf({ sampler, ratio }: OtelSettings, sdk: typeof Sdk): Sdk.Sampler {
  const always = sampler.endsWith("off") ? new sdk.AlwaysOffSampler() : new sdk.AlwaysOnSampler();
  const root = sampler.endsWith("ratio") ? new sdk.TraceIdRatioBasedSampler(ratio) : always;
  return sampler.startsWith("parentbased_") ? new sdk.ParentBasedSampler({ root }) : root;
}
