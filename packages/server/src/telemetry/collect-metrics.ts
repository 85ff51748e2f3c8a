import { metricsText } from "@baton/sdk/metrics";

import type { FinalState } from "../engine/domain/job.ts";
import type { ClusterFigures } from "./cluster-figures.ts";
import { METRICS, type MetricReading, type MetricSources } from "./metric-table.ts";

/** The scheduler whose metrics have this prefix calls final states otherwise. */
const CONDUCTOR_PREFIX = "conductor";
const CONDUCTOR_STATES = {
  succeeded: "completed",
  dead: "failed",
  cancelled: "cancelled",
} as const satisfies Record<FinalState, string>;

export interface CollectOptions {
  /** Before each name. */
  readonly prefix: string;
  readonly sources: MetricSources;
  readonly cluster: Pick<ClusterFigures, "read">;
  readonly now: () => number;
}

/** All metrics of a server as text. */
export async function collectMetrics(options: CollectOptions): Promise<string> {
  const { prefix, sources, cluster, now } = options;
  const reading: MetricReading = {
    ...sources,
    // One server answers, so that sums over all servers are right.
    cluster: sources.lease.isLeader ? await cluster.read() : undefined,
    nowMs: now(),
    stateName: (state) => (prefix === CONDUCTOR_PREFIX ? CONDUCTOR_STATES[state] : state),
  };
  return metricsText(
    METRICS.map((metric) => ({
      ...metric,
      name: `${prefix}_${metric.name}`,
      samples: metric.read(reading),
    })),
  );
}
