import { metricsText } from "@baton/sdk/metrics";

import type { FinalState } from "../engine/jobs/domain/job.ts";
import type { ClusterFigures } from "./cluster-figures.ts";
import { METRICS, type MetricReading, type MetricSources } from "./metric-table.ts";

/** Conductor has other names for the final states, so the metrics with its prefix use those. */
const CONDUCTOR_PREFIX = "conductor";
const CONDUCTOR_STATES = {
  succeeded: "completed",
  dead: "failed",
  cancelled: "cancelled",
} as const satisfies Record<FinalState, string>;

export interface CollectOptions {
  /** Before each name. Every metric is served once for each. */
  readonly prefixes: readonly string[];
  readonly sources: MetricSources;
  readonly cluster: Pick<ClusterFigures, "read">;
  readonly now: () => number;
}

/** All metrics of a server as text. */
export async function collectMetrics(options: CollectOptions): Promise<string> {
  const { prefixes, sources, cluster, now } = options;
  const reading = {
    ...sources,
    // Only the leader reports the figures of the whole cluster. Otherwise a sum over all servers would count them several times.
    cluster: sources.lease.isLeader ? await cluster.read() : undefined,
    nowMs: now(),
  };
  return metricsText(
    prefixes.flatMap((prefix) => {
      const stateName: MetricReading["stateName"] = (state) =>
        prefix === CONDUCTOR_PREFIX ? CONDUCTOR_STATES[state] : state;
      return METRICS.map((metric) => ({
        ...metric,
        name: `${prefix}_${metric.name}`,
        samples: metric.read({ ...reading, stateName }),
      }));
    }),
  );
}
