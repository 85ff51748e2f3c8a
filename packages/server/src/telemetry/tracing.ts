/**
 * Traces by OpenTelemetry. Its SDK is loaded only when tracing is on. The settings are those of OpenTelemetry, and
 * `OTEL_TRACE_ENABLED`: docs/tracing.md lists them.
 */
import type * as Sdk from "@opentelemetry/sdk-trace";

import { AppError } from "../base/errors.ts";
import { VERSION } from "../base/version.ts";
import type { JobSpans } from "../engine/dispatch/job-spans.ts";

type Environment = Readonly<Record<string, string | undefined>>;

export interface TracingOptions {
  readonly environment: Environment;
  /** Unless OTEL_SERVICE_NAME says another. */
  readonly service: "baton-server" | "baton-worker";
  readonly onWarning: (message: string) => void;
}

export interface Tracing {
  readonly spans: JobSpans;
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

/** Starts tracing for this process, if it is on. @throws AppError invalid_config */
export async function startTracing(options: TracingOptions): Promise<Tracing | undefined> {
  const { environment, service, onWarning } = options;
  if (!isOn(environment)) return undefined;
  const [api, sdk, resources, hooks, { createJobSpans }] = await Promise.all([
    import("@opentelemetry/api"),
    import("@opentelemetry/sdk-trace"),
    import("@opentelemetry/resources"),
    import("@opentelemetry/context-async-hooks"),
    import("./job-tracer.ts"),
  ]);
  const sampler = samplerOf(environment, sdk);
  const exporter = await exporterOf(environment);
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

function isOn(environment: Environment): boolean {
  if (environment["OTEL_SDK_DISABLED"] === "true") return false;
  const said = environment["OTEL_TRACE_ENABLED"];
  if (said !== undefined && said !== "") return said === "true";
  return Boolean(
    environment["OTEL_EXPORTER_OTLP_ENDPOINT"] || environment["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"],
  );
}

const PROTOCOLS = ["http/protobuf", "grpc"];

async function exporterOf(environment: Environment): Promise<Sdk.SpanExporter> {
  const protocol =
    environment["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"] ||
    environment["OTEL_EXPORTER_OTLP_PROTOCOL"] ||
    "http/protobuf";
  if (protocol === "grpc") {
    const { OTLPTraceExporter } = await import("@opentelemetry/exporter-trace-otlp-grpc");
    return new OTLPTraceExporter({ url: endpointOf(environment, "localhost:4317") });
  }
  if (protocol !== "http/protobuf") {
    throw new AppError(
      "invalid_config",
      `OTEL_EXPORTER_OTLP_PROTOCOL must be one of ${PROTOCOLS.join(", ")}, got ${JSON.stringify(protocol)}`,
    );
  }
  const { OTLPTraceExporter } = await import("@opentelemetry/exporter-trace-otlp-proto");
  const own = environment["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"];
  const url = endpointOf(environment, "localhost:4318").replace(/\/$/, "");
  return new OTLPTraceExporter({ url: own || `${url}/v1/traces` });
}

/** The address of the collector; a bare `host:port`, as other schedulers write it, gets its scheme. */
function endpointOf(environment: Environment, fallback: string): string {
  const given = environment["OTEL_EXPORTER_OTLP_ENDPOINT"] || fallback;
  if (given.includes("://")) return given;
  const isSecure =
    environment["OTEL_EXPORTER_OTLP_INSECURE"] === "false" ||
    Boolean(environment["OTEL_EXPORTER_OTLP_CERTIFICATE"]);
  return `${isSecure ? "https" : "http"}://${given}`;
}

/** The start of a trace decides whether it is recorded; this is for traces that begin here. */
function samplerOf(environment: Environment, sdk: typeof Sdk): Sdk.Sampler {
  const name = environment["OTEL_TRACES_SAMPLER"] || "parentbased_always_on";
  const ratio = Number(environment["OTEL_TRACES_SAMPLER_ARG"] || 1);
  const roots: Readonly<Record<string, () => Sdk.Sampler>> = {
    always_on: () => new sdk.AlwaysOnSampler(),
    always_off: () => new sdk.AlwaysOffSampler(),
    traceidratio: () => new sdk.TraceIdRatioBasedSampler(ratio),
  };
  const root = roots[name.replace(/^parentbased_/, "")]?.();
  if (root === undefined || !(ratio >= 0 && ratio <= 1)) {
    throw new AppError(
      "invalid_config",
      "OTEL_TRACES_SAMPLER must be always_on, always_off or traceidratio, or one of these after parentbased_, and " +
        `OTEL_TRACES_SAMPLER_ARG a number from 0 to 1, got ${JSON.stringify(name)} and ${ratio}`,
    );
  }
  return name.startsWith("parentbased_") ? new sdk.ParentBasedSampler({ root }) : root;
}
