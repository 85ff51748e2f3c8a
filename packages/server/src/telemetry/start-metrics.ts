import { serveMetrics, type MetricsServer } from "@baton/sdk/metrics";
import type { Logger } from "pino";

import { asAddressInUse, METRICS_PORT_DEFAULT } from "../api/ports.ts";
import type { Config } from "../config/config.ts";
import type { Database } from "../db/db.ts";
import { ClusterFigures, type ClusterFiguresOptions } from "./cluster-figures.ts";
import { collectMetrics } from "./collect-metrics.ts";
import type { MetricSources } from "./metric-table.ts";
import { ProcessMeasure } from "./process-measure.ts";

export interface StartMetricsOptions {
  readonly config: Pick<
    Config,
    "metricsHost" | "metricsPort" | "metricsPrefix" | "metricsExtraPrefix" | "compatibility"
  >;
  readonly sources: Omit<MetricSources, "process"> & Pick<ClusterFiguresOptions, "risks">;
  readonly reads: Database;
  readonly logger: Logger;
}

/**
 * Serves the metrics of this server, unless they are off.
 *
 * @throws AppError address_in_use when another program has the port that was asked for
 */
export async function startMetrics({
  config,
  sources,
  reads,
  logger,
}: StartMetricsOptions): Promise<MetricsServer | undefined> {
  const { metricsHost: host, metricsPort, metricsPrefix, metricsExtraPrefix } = config;
  // Prometheus refuses a scrape that has a metric twice.
  const prefixes = [...new Set([metricsPrefix, metricsExtraPrefix ?? metricsPrefix])];
  if (metricsPort === "off") return undefined;
  const port = metricsPort ?? METRICS_PORT_DEFAULT;
  const now = (): number => performance.now();
  const onError = (error: unknown): void =>
    logger.warn({ err: error }, "metrics could not be read");
  const cluster = new ClusterFigures({ reads, risks: sources.risks, now, onError });
  const measure = new ProcessMeasure();
  try {
    const server = await serveMetrics({
      host,
      port,
      isPortOptional: metricsPort === undefined,
      collect: () =>
        collectMetrics({ prefixes, sources: { ...sources, process: measure }, cluster, now }),
      onError,
    });
    return { port: server.port, close: () => server.close().finally(() => measure.stop()) };
  } catch (error) {
    measure.stop();
    throw asAddressInUse(error, "Metrics", host, port, "BATON_METRICS_PORT");
  }
}
